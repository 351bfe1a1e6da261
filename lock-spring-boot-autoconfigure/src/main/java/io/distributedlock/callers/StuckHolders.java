package io.distributedlock.callers;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Supplier;

import io.distributedlock.InternalApi;
import io.distributedlock.LockCaller;
import io.distributedlock.LockSpec;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import io.distributedlock.watch.Holding;
import io.distributedlock.watch.LockView;
import io.distributedlock.watch.Waiting;
import org.jspecify.annotations.Nullable;

import org.springframework.util.StringUtils;

/**
 * Warns of a holder that may hang, and whose lock would then be renewed for ever: it has
 * had the lock for longer than its {@code ttl}, and a caller has waited for it in vain.
 * <p>
 * A holder of another instance counts only if it has a {@link CallerNotes note}. The age
 * of a lock alone proves nothing, because the store also keeps locks under which no code
 * runs: those of lock tokens, marks, {@code minHold} and finished jobs.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class StuckHolders {

	private static final PrintableLog logger = PrintableLog.of(StuckHolders.class);

	private static final int MAX_REMEMBERED = 5000;

	private static final String MAY_BE_DEAD = " That instance may also have died, and its lock then expires by itself.";

	private final LockView view;

	private final CallerLookup lookup;

	private final Warnings warnings;

	/**
	 * The owner IDs of the latest holders that were reported. An owner ID stands for one
	 * long hold, as a lease is passed on only shortly after its grant.
	 */
	private final Set<String> reported = new LinkedHashSet<>();

	/**
	 * Create an instance.
	 * @param view the holders of this instance
	 * @param lookup finds the holders of other instances
	 * @param warnings sums up the warnings of one lock name
	 */
	public StuckHolders(LockView view, CallerLookup lookup, Warnings warnings) {
		this.view = view;
		this.lookup = lookup;
		this.warnings = warnings;
	}

	/**
	 * Check the holders of a lock for which a caller has waited until its time was over.
	 * This may take a stack, so it must not run on a thread of the store.
	 * @param waiter the caller
	 * @param owner the owner ID of the holder that has kept the caller out
	 * @param heldFor for how long it has held the lock, or null if that is unknown
	 */
	@SuppressWarnings("FutureReturnValueIgnored")
	public void waitedInVain(Waiting waiter, String owner, @Nullable Duration heldFor) {
		LockSpec spec = waiter.spec();
		// A candidate for leader expects a long hold
		if (spec.isReleaseAtStop()) {
			return;
		}
		long now = this.view.nanoTime();
		for (Holding lease : this.view.holders(waiter.key())) {
			Duration held = Duration.ofNanos(now - lease.acquiredAt());
			if (held.compareTo(lease.expectedHold()) > 0 && !lease.remainingValidity(now).isZero()
					&& isFirstReport(lease.owner())) {
				warn(spec, this.lookup.describe(lease), held, limit(lease.maxHold(), held), lease::threadAtWork);
				return;
			}
		}
		this.lookup.holdersElsewhere(waiter.key(), owner, heldFor).thenAccept((holders) -> holders.forEach((holder) -> {
			// The age in the store does not depend on the clocks of two instances, but
			// Redlock and shared locks have none
			Duration held = (heldFor != null) ? heldFor
					: Duration.ofMillis(this.view.timeOfDayAt(now) - holder.since());
			Duration expected = holder.expectedHold();
			Duration maxHold = holder.maxHold();
			if (expected != null && maxHold != null && held.compareTo(expected) > 0 && isFirstReport(holder.owner())) {
				warn(spec, this.lookup.describe(holder), held, MAY_BE_DEAD + limit(maxHold, held), () -> null);
			}
		}));
	}

	private synchronized boolean isFirstReport(String owner) {
		boolean first = this.reported.add(owner);
		if (this.reported.size() > MAX_REMEMBERED) {
			this.reported.remove(this.reported.iterator().next());
		}
		return first;
	}

	/**
	 * Say when the lock will end, or how to make it end.
	 * @param maxHold zero if the holder has none
	 */
	private static String limit(Duration maxHold, Duration held) {
		return maxHold.isZero()
				? " Limit such holds with 'maxHold', set far above the slowest call: "
						+ "a call that exceeds it goes on without its lock, and its later commits are rolled back."
				: " Its lock will end within %d ms, when its 'maxHold' is over."
					.formatted(Math.max(maxHold.minus(held).toMillis(), 0));
	}

	private void warn(LockSpec spec, LockCaller holder, Duration held, String outlook,
			Supplier<@Nullable Thread> thread) {
		boolean hasStack = thread.get() != null;
		String who = holder.instance() + ((holder.method() != null) ? " in " + holder.method() : "")
				+ (StringUtils.hasLength(holder.thread()) ? " on thread '" + holder.thread() + "'" : "");
		String dump = (!hasStack && holder.thread() != null)
				? " A thread dump of that instance shows what the holder is doing. A virtual thread appears only in "
						+ "that of 'jcmd <pid> Thread.dump_to_file <file>'."
				: "";
		// A warning with a stack has its own topic, so that one without cannot delay it
		this.warnings.warnOfHang(logger,
				("The holder of lock '%s' may be stuck: %s has held it for %d ms, and a caller has waited in vain.%s%s "
						+ "If the holder does hang, you can release the lock by force with the endpoint 'locks', "
						+ "which does not stop the holder.")
					.formatted(spec.key(), who, held.toMillis(), outlook, dump),
				(hasStack ? "stuck thread " : "stuck holder ") + spec.name(), thread);
	}

}
