package io.distributedlock.overload;

import java.time.Duration;
import java.util.Collection;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import io.distributedlock.overload.WaitingLoad.Surplus;
import io.distributedlock.watch.Obstacle;
import org.jspecify.annotations.Nullable;

/**
 * Refuses the surplus callers of one web server, one for each request that waits for a
 * thread. So nobody is refused while the server has a thread to spare. Callers are
 * refused when a new one arrives, and in a periodic review that runs only while the
 * {@link WaitingLoad} is high.
 */
final class LoadShedder {

	static final Duration REVIEW_INTERVAL = Duration.ofMillis(100);

	/**
	 * One review refuses waiters for busy locks on about this share of the threads at
	 * most. A few free threads are enough to empty the queue: further callers that get
	 * them are refused on arrival, and the older waiters keep their places.
	 */
	private static final double BUSY_SHARE_PER_REVIEW = 0.05;

	/**
	 * A failure that lasts this long is more than a dropped connection, whose callers
	 * must succeed on a busy server, too.
	 */
	private static final long LASTING_FAILURE = Duration.ofMillis(500).toNanos();

	static final String LIMIT_THE_WAITERS = "To keep threads free, set 'maxWaiters' in the annotations of hot methods "
			+ "that only web requests call. Surplus calls then do not run, so a listener, job or @Async method "
			+ "would lose its work.";

	private static final PrintableLog logger = PrintableLog.of(ThreadGuard.class);

	private final ServerThreads threads;

	private final WaitingLoad load;

	private final LongSupplier clock;

	private final Executor later;

	private final Runnable counter;

	private final Warnings warnings = new Warnings();

	/**
	 * Until when the store counts as failing, because a caller has met a lasting failure.
	 * Later callers then need not each block for that long.
	 */
	private volatile long failingUntil;

	/**
	 * Create an instance.
	 * @param later runs a task after the {@link #REVIEW_INTERVAL}
	 * @param counter is called for each refusal
	 */
	LoadShedder(ServerPool pool, LongSupplier clock, Executor later, Runnable counter) {
		this.threads = new ServerThreads(pool, clock);
		this.load = new WaitingLoad(pool.size(), clock.getAsLong());
		this.failingUntil = clock.getAsLong();
		this.clock = clock;
		this.later = later;
		this.counter = counter;
	}

	boolean appliesTo(Thread thread) {
		return this.threads.includes(thread);
	}

	/**
	 * Let a caller wait. If a request needs its thread, it may be refused at once.
	 * @return false if the caller has entered before. After true, {@link #leave} must be
	 * called
	 */
	boolean enter(Caller caller) {
		if (this.load.contains(caller)) {
			return false;
		}
		long now = this.clock.getAsLong();
		// A caller that arrives while the load is low is never refused. That saves the
		// slow look at its stack
		Set<Obstacle> permitted = this.load.isHigh() ? caller.permittedRefusals() : Set.of();
		if (this.load.add(caller, permitted, now)) {
			this.later.execute(this::review);
		}
		freeThreads(1, now);
		return true;
	}

	/**
	 * Record that a wait has ended.
	 * @param obstacle what has kept the caller from its lock, or null if that was granted
	 */
	void leave(Caller caller, @Nullable Obstacle obstacle) {
		this.load.remove(caller, obstacle, this.clock.getAsLong());
	}

	/**
	 * Refuse a caller that would repeat a failed request, if the store keeps failing and
	 * a web request waits for a thread. The load need not be high: such callers are not
	 * part of it, and would otherwise take the threads that the refusal of waiters frees.
	 * @param tried for how many nanoseconds the caller has tried
	 * @param permitted whether the caller may be refused, which is slow to find out
	 * @return whether it is refused
	 */
	boolean refuseRetry(String key, long tried, BooleanSupplier permitted) {
		long now = this.clock.getAsLong();
		if (tried >= LASTING_FAILURE) {
			this.failingUntil = now + 4 * LASTING_FAILURE;
		}
		if (this.failingUntil - now <= 0 || this.threads.queued() == 0 || !permitted.getAsBoolean()) {
			return false;
		}
		this.counter.run();
		this.warnings.warn(logger,
				("A call for lock '%s' has stopped retrying, because the store is unavailable and requests wait for a "
						+ "thread of the web server. Check the store. With 'distributed-lock.web.thread-guard=false', "
						+ "calls retry for their whole wait time, but other requests hang, too.")
					.formatted(key),
				"retry");
		return true;
	}

	private void review() {
		long now = this.clock.getAsLong();
		long delay = this.threads.measureDelay();
		if (!this.load.review(this.threads, delay, now)) {
			return;
		}
		freeThreads(this.threads.size(), now);
		String key = this.load.takeKeyToWarnOf(now);
		if (key != null) {
			this.warnings.warn(logger,
					("Waiters fill the %d threads of the web server, and other requests have waited %d ms for a thread. "
							+ "Most waiters want lock '%s'. " + LIMIT_THE_WAITERS)
						.formatted(this.threads.size(), Duration.ofNanos(delay).toMillis(), key),
					"tolerated");
		}
		// Last, because the timer repeats a review that fails
		this.later.execute(this::review);
	}

	private void freeThreads(int limit, long now) {
		int queued = this.load.isHigh() ? this.threads.queued() : 0;
		if (queued == 0) {
			return;
		}
		Collection<Surplus> surplus = this.load.surplus(now);
		int needed = Math.min(queued, limit);
		// If nobody could be refused and the queue is long, also refuse callers that
		// still await a reply. In an outage, they can arrive fast enough to use up the
		// threads
		if (refuse(surplus, needed, false, now) == 0 && 2 * queued >= this.threads.size()) {
			refuse(surplus, needed, true, now);
		}
	}

	/**
	 * Refuse some callers.
	 * @return how many were refused
	 */
	private int refuse(Collection<Surplus> surplus, int needed, boolean urgent, long now) {
		int refused = 0;
		int busy = 0;
		for (Surplus each : surplus) {
			if (refused >= needed || busy > this.threads.size() * BUSY_SHARE_PER_REVIEW) {
				break;
			}
			Obstacle obstacle = each.caller().refuse(each.obstacles(), urgent);
			if (obstacle != null) {
				refused++;
				busy += (obstacle == Obstacle.BUSY_LOCK) ? 1 : 0;
				report(each.caller(), obstacle, now);
			}
		}
		return refused;
	}

	private void report(Caller caller, Obstacle obstacle, long now) {
		this.counter.run();
		if (this.load.refused(caller, obstacle, now)) {
			this.warnings.warn(logger,
					("Waiters crowd the %d threads of the web server, so surplus callers are refused until that is over. "
							+ "The first one wanted lock '%s'. Look for a hot key or an outage of the store. "
							+ "With 'distributed-lock.web.thread-guard=false', all callers wait, but other requests hang, too.")
						.formatted(this.threads.size(), caller.key()),
					"refused");
		}
	}

}
