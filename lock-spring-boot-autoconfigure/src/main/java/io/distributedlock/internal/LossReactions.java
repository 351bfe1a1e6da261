package io.distributedlock.internal;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.InternalApi;

/**
 * The reactions to the loss of something that several holders share, such as a lease.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class LossReactions {

	private static final PrintableLog logger = PrintableLog.of(LossReactions.class);

	private final List<Reaction> reactions = new ArrayList<>(1);

	private boolean lost;

	/**
	 * Add a reaction.
	 * @param holder the holder that reacts, compared by identity
	 * @param action the reaction, which must not block
	 * @return false if it is too late, because the reactions have run
	 */
	public synchronized boolean add(Object holder, Runnable action) {
		return !this.lost && this.reactions.add(new Reaction(holder, action));
	}

	/**
	 * Remove the reactions of a holder that has ended.
	 * @param holder the holder
	 */
	public synchronized void remove(Object holder) {
		this.reactions.removeIf((reaction) -> reaction.holder() == holder);
	}

	/**
	 * Run each reaction once. If one fails, the others still run.
	 * @param subject what was lost, for the log
	 */
	public void run(Object subject) {
		List<Reaction> due;
		synchronized (this) {
			this.lost = true;
			due = List.copyOf(this.reactions);
			this.reactions.clear();
		}
		for (Reaction reaction : due) {
			try {
				reaction.action().run();
			}
			catch (RuntimeException | Error ex) {
				logger.error("The reaction to the loss of %s failed".formatted(subject), ex);
			}
		}
	}

	private record Reaction(Object holder, Runnable action) {
	}

}
