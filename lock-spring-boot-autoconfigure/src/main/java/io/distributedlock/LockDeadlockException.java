package io.distributedlock;

import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;

import org.jspecify.annotations.Nullable;

/**
 * Callers were waiting for each other's locks, and this one was chosen to give way. The
 * others continue when it has released its locks, so a retry must begin outside the
 * outermost lock and transaction. It repeats all that the caller has done up to this
 * lock, including calls to other systems.
 *
 * @since 0.1.0
 */
public class LockDeadlockException extends LockNotAcquiredException {

	private static final int MAX_LISTED = 20;

	private final List<Link> cycle;

	/**
	 * Create the exception.
	 * @param key the key of the lock that the caller waited for
	 * @param waited how long it waited
	 * @param holder the holder of that lock, or null if it is unknown
	 * @param heldKeys the keys of the caller's own locks
	 * @param cycle the callers, as {@link #getCycle()} returns them
	 */
	public LockDeadlockException(String key, Duration waited, @Nullable LockHolder holder, List<String> heldKeys,
			List<Link> cycle) {
		super(message(key, cycle), key, waited, holder, (cycle.size() > 1) ? cycle.get(1).heldIn() : null, heldKeys);
		this.cycle = List.copyOf(cycle);
	}

	private static String message(String key, List<Link> cycle) {
		return "Lock '%s' was not acquired: this caller gave way to end a deadlock of %d callers. ".formatted(key,
				cycle.size()) + cycle.stream().limit(MAX_LISTED).map(Link::toString).collect(Collectors.joining("; "))
				+ ((cycle.size() > MAX_LISTED) ? "; and more. " : ". ")
				+ "Take the locks in the same order everywhere, or first take them together, as in "
				+ "docs/reference/transactions.md#copying-a-lock. Or, if the work up to here is safe to "
				+ "repeat, retry from outside the outermost lock and transaction. See docs/deadlocks.md.";
	}

	/**
	 * Return the callers that waited for each other.
	 * @return the callers, beginning with the one that gave way. Each wants the lock that
	 * the next one holds, and the last wants that of the first
	 */
	public List<Link> getCycle() {
		return this.cycle;
	}

	/**
	 * {@inheritDoc}
	 * @hidden
	 */
	@InternalApi
	@Override
	public LockNotAcquiredException restate(String key, Duration waited) {
		return new LockDeadlockException(key, waited, getHolder(), getHeldKeys(), this.cycle);
	}

	/**
	 * One caller in a deadlock. Texts of more than 300 characters are shortened.
	 *
	 * @param instance its instance, as {@code application@host/pid}
	 * @param thread the name of its thread
	 * @param holds the key of its lock that the previous caller wants
	 * @param heldIn the annotated method that took that lock, or null if there is none
	 * @param wants the key of the lock that it waits for
	 * @param method the method that waits, or null if it is unknown
	 * @param queued whether it could share the lock, but is queued behind a waiter that
	 * cannot
	 */
	public record Link(String instance, String thread, String holds, @Nullable String heldIn, String wants,
			@Nullable String method, boolean queued) implements Serializable {

		@Override
		public String toString() {
			return LockException.printable("%s (thread '%s') holds '%s'%s and wants '%s'%s%s".formatted(this.instance,
					this.thread, this.holds, in(this.heldIn), this.wants, in(this.method),
					this.queued ? ", behind a waiter that does not share it" : ""));
		}

		private static String in(@Nullable String method) {
			return (method != null) ? " in " + method : "";
		}

	}

}
