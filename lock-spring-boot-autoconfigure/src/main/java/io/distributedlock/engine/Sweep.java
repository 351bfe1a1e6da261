package io.distributedlock.engine;

import java.util.concurrent.locks.ReentrantLock;

import org.jspecify.annotations.Nullable;

/**
 * Serves many tasks with one planned run, at the time when the first of them is due. A
 * task that is removed earlier costs no timer operation.
 */
final class Sweep {

	private final LockTimer timer;

	private final LockClock clock;

	private final Runnable action;

	private final ReentrantLock planning = new ReentrantLock();

	private volatile @Nullable Plan plan;

	private volatile long lateness;

	/**
	 * Create a sweep.
	 * @param action the run, which has to plan the next one
	 */
	Sweep(LockTimer timer, LockClock clock, Runnable action) {
		this.timer = timer;
		this.clock = clock;
		this.action = action;
	}

	/**
	 * Plan a run at the given time, unless one is planned for then or earlier.
	 */
	void by(long due) {
		if (isPlannedBy(due)) {
			return;
		}
		this.planning.lock();
		try {
			if (isPlannedBy(due)) {
				return;
			}
			long delay = Math.max(0, due - this.clock.nanoTime());
			Plan obsolete = this.plan;
			if (obsolete != null) {
				obsolete.task().cancel();
			}
			LockTimer.Planned task = this.timer.schedule(() -> run(due), delay);
			this.plan = (task != null) ? new Plan(due, task) : null;
		}
		finally {
			this.planning.unlock();
		}
	}

	private boolean isPlannedBy(long due) {
		Plan current = this.plan;
		return current != null && current.due() - due <= 0;
	}

	private void run(long due) {
		// A run that is due at once must not overtake its own plan
		this.planning.lock();
		try {
			Plan current = this.plan;
			if (current == null || current.due() != due) {
				// An earlier plan has replaced this one, but too late to cancel it
				return;
			}
			this.plan = null;
			this.lateness = this.clock.nanoTime() - due;
		}
		finally {
			this.planning.unlock();
		}
		this.action.run();
	}

	/**
	 * Return by how much the latest run was late, or the next one is late already. A long
	 * delay means that this JVM stood still.
	 */
	long lateBy(long now) {
		Plan next = this.plan;
		return Math.max(this.lateness, (next != null) ? now - next.due() : 0);
	}

	private record Plan(long due, LockTimer.Planned task) {

	}

}
