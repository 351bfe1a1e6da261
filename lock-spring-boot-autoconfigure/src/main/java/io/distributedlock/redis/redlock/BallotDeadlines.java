package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Iterator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Sweep;

/**
 * Tells ballots when their time is up. All ballots share one task, so a ballot that gets
 * its replies in time costs no timer operation.
 */
final class BallotDeadlines {

	private static final long STALL = Duration.ofMillis(10).toNanos();

	/**
	 * The shortest time between two checks, for each watched ballot. A check visits all
	 * ballots, so checks are rarer when there are many.
	 */
	private static final long INTERVAL_PER_BALLOT = Duration.ofNanos(5000).toNanos();

	private final LockTimer timer;

	private final Sweep sweep;

	private final Set<Ballot<?>> watched = ConcurrentHashMap.newKeySet();

	BallotDeadlines(LockTimer timer) {
		this.timer = timer;
		this.sweep = new Sweep(timer, System::nanoTime, this::checkUnlessLate);
	}

	/**
	 * Tell a ballot when its time is up, unless {@link #forget} is called before.
	 */
	void watch(Ballot<?> ballot) {
		this.watched.add(ballot);
		this.sweep.by(ballot.deadline());
	}

	void forget(Ballot<?> ballot) {
		this.watched.remove(ballot);
	}

	private void checkUnlessLate() {
		if (this.sweep.lateBy(System.nanoTime()) >= STALL) {
			// Put the check off. The timer was late, so the threads that read the replies
			// may be late, too
			this.timer.scheduleWithRetry(this::checkBallots, STALL / 2);
		}
		else {
			checkBallots();
		}
	}

	private void checkBallots() {
		long now = System.nanoTime();
		Long earliest = null;
		for (Iterator<Ballot<?>> it = this.watched.iterator(); it.hasNext();) {
			Ballot<?> ballot = it.next();
			long deadline = ballot.deadline();
			if (deadline - now <= 0) {
				it.remove();
				LockTimer.run(ballot::timeIsUp);
			}
			else if (earliest == null || deadline - earliest < 0) {
				earliest = deadline;
			}
		}
		if (earliest != null) {
			this.sweep.by(now + Math.max(earliest - now, this.watched.size() * INTERVAL_PER_BALLOT));
		}
	}

}
