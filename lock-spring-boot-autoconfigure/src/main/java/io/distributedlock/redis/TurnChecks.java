package io.distributedlock.redis;

import java.time.Duration;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

import io.distributedlock.internal.LockTimer;
import io.distributedlock.store.LeaseRequest;

/**
 * Makes Redis move on if a waiter has not claimed the lock that was reserved for it. When
 * the reservation ends, this class runs the release script without an owner, which hands
 * the lock over to the next waiter. Several hand-overs of one lock share a single check,
 * after the last of them.
 */
final class TurnChecks {

	private static final String NO_OWNER = "";

	private static final String NO_SHARED_OWNER = "nobody@nowhere/0:none#~";

	private final ConcurrentMap<LeaseRequest, Long> ends = new ConcurrentHashMap<>();

	private final Consumer<LeaseRequest> release;

	TurnChecks(Consumer<LeaseRequest> release) {
		this.release = release;
	}

	/**
	 * Plan a check.
	 * @param permits those of the request that has begun the turn
	 * @param millis how long the lock is kept, or less than 2 if it is not
	 */
	void plan(String key, int permits, long millis) {
		if (millis > 1) {
			LeaseRequest check = new LeaseRequest(key, (permits == 1) ? NO_OWNER : NO_SHARED_OWNER, Duration.ZERO);
			long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis + 1);
			if (this.ends.put(check, end) == null) {
				checkAt(check, end);
			}
		}
	}

	private void checkAt(LeaseRequest check, long time) {
		LockTimer.SHARED.schedule(() -> {
			if (this.ends.remove(check, time)) {
				this.release.accept(check);
			}
			else {
				// The lock was kept for another waiter meanwhile, so check at the end of
				// that turn
				checkAt(check, this.ends.getOrDefault(check, time));
			}
		}, time - System.nanoTime());
	}

}
