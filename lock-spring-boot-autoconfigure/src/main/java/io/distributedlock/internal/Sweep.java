package io.distributedlock.internal;

import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Serves many tasks with one planned run, at the time when the first of them is due. A
 * task that is removed earlier costs no timer operation. A run that fails is repeated, as
 * it may not have planned the next one.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Sweep {

	private final LockTimer timer;

	private final LongSupplier clock;

	private final Runnable action;

	private final ReentrantLock planning = new ReentrantLock();

	private volatile @Nullable Plan plan;

	/**
	 * How many plans were made. Guarded by the lock, like {@link #latestRun}.
	 */
	private long plans;

	/**
	 * The number of the latest plan whose run has begun. Only that run is repeated.
	 */
	private long latestRun;

	private volatile long lateness;

	/**
	 * Create a sweep.
	 * @param timer the timer that runs it
	 * @param clock the monotonic clock, in nanoseconds
	 * @param action the run, which has to plan the next one
	 */
	public Sweep(LockTimer timer, LongSupplier clock, Runnable action) {
		this.timer = timer;
		this.clock = clock;
		this.action = action;
	}

	/**
	 * Plan a run at the given time, unless one is planned for then or earlier.
	 * @param due a time of the clock
	 */
	public void by(long due) {
		if (isPlannedBy(due)) {
			return;
		}
		this.planning.lock();
		try {
			if (isPlannedBy(due)) {
				return;
			}
			long delay = Math.max(0, due - this.clock.getAsLong());
			Plan obsolete = this.plan;
			long number = ++this.plans;
			LockTimer.Planned task = this.timer.scheduleWithRetry(() -> run(number), delay);
			this.plan = (task != null) ? new Plan(number, due, task) : null;
			// Last, because a cancelled plan that an error left in place would stop all
			// runs
			if (obsolete != null) {
				obsolete.task().cancel();
			}
		}
		finally {
			this.planning.unlock();
		}
	}

	private boolean isPlannedBy(long due) {
		Plan current = this.plan;
		return current != null && current.due() - due <= 0;
	}

	private void run(long number) {
		// Take the lock, because a run that is due at once could start before its plan is
		// stored
		this.planning.lock();
		try {
			Plan current = this.plan;
			if (current != null && current.number() == number) {
				this.plan = null;
				this.latestRun = number;
				this.lateness = this.clock.getAsLong() - current.due();
			}
			else if (this.latestRun != number) {
				// Another plan has replaced this one, but too late to cancel it
				return;
			}
		}
		finally {
			this.planning.unlock();
		}
		this.action.run();
	}

	/**
	 * Return by how much the latest run was late, or the next one is late already. A long
	 * delay means that this JVM stood still.
	 * @param now the time of the clock
	 * @return the delay in nanoseconds
	 */
	public long lateBy(long now) {
		Plan next = this.plan;
		return Math.max(this.lateness, (next != null) ? now - next.due() : 0);
	}

	private record Plan(long number, long due, LockTimer.Planned task) {

	}

}
