package io.distributedlock.overload;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The threads of the web server that wait for locks, and the rule that decides which of
 * them are surplus. Times are those of the monotonic clock.
 * <p>
 * Waiters crowd the server while they have at least half of its threads. A waiter is
 * subject to the rule only once the crowd has lasted for its own wait time, so a burst or
 * failover that ends within that time affects no caller.
 * <p>
 * Such waiters then share half of the threads as seats, in the order of their arrival. A
 * waiter gets a seat if more seats are free than its key has taken. So a hot key takes at
 * most half of the seats, which keeps its lock busy and leaves room for other keys.
 */
final class Crowd {

	/**
	 * For how long the waiters must be few, or no caller be refused, until the crowd is
	 * over. Waiters that have arrived together also leave together, for a moment.
	 */
	private static final long CALM = Duration.ofSeconds(1).toNanos();

	/**
	 * A caller that has waited this long is not merely awaiting a reply.
	 */
	private static final long STUCK = Duration.ofMillis(100).toNanos();

	private final int threads;

	private final int seats;

	private final Set<Caller> callers = new LinkedHashSet<>();

	private Phase phase = Phase.CALM;

	private long crowdedSince;

	private long lastCrowdedAt;

	private long lastRefusalAt;

	private int seated;

	private int seatedAtLastRefusal;

	Crowd(int threads) {
		this.threads = threads;
		this.seats = Math.max(threads / 2, 1);
	}

	/**
	 * Add a caller that begins to wait.
	 * @return whether a crowd begins, which must be {@link #review reviewed} from now on
	 */
	synchronized boolean add(Caller caller, long now) {
		this.callers.add(caller);
		if (this.callers.size() < this.seats) {
			return false;
		}
		this.lastCrowdedAt = now;
		if (this.phase != Phase.CALM) {
			return false;
		}
		this.phase = Phase.CROWDED;
		this.crowdedSince = now;
		return true;
	}

	synchronized boolean contains(Caller caller) {
		return this.callers.contains(caller);
	}

	synchronized void remove(Caller caller) {
		this.callers.remove(caller);
	}

	/**
	 * End the crowd if its cause has gone.
	 * @return whether it lasts
	 */
	synchronized boolean review(long now) {
		if (this.callers.size() >= this.seats) {
			this.lastCrowdedAt = now;
		}
		if (this.phase == Phase.REFUSING) {
			// With long wait times, a second without a refusal is no sign of relief
			surplus(now, true);
			if (now - this.lastRefusalAt >= CALM && 4 * this.seated <= 3 * this.seatedAtLastRefusal) {
				this.phase = (this.callers.size() >= this.seats) ? Phase.CROWDED : Phase.CALM;
				this.crowdedSince = now;
			}
		}
		else if (now - this.lastCrowdedAt >= CALM) {
			this.phase = Phase.CALM;
		}
		return this.phase != Phase.CALM;
	}

	/**
	 * Return the callers that should be refused.
	 * @param backedUp whether requests are known to wait for a thread. Without that,
	 * refusals continue but do not begin
	 */
	synchronized List<Caller> surplus(long now, boolean backedUp) {
		if (this.phase == Phase.CALM || (this.phase == Phase.CROWDED && !backedUp)) {
			return List.of();
		}
		List<Caller> surplus = new ArrayList<>();
		Map<String, Integer> seatsByKey = new HashMap<>();
		this.seated = 0;
		for (Caller caller : this.callers) {
			if (now - this.crowdedSince < caller.waitTime()) {
				continue;
			}
			if (seatsByKey.getOrDefault(caller.key(), 0) < this.seats - this.seated) {
				seatsByKey.merge(caller.key(), 1, Integer::sum);
				this.seated++;
			}
			else {
				surplus.add(caller);
			}
		}
		return (this.phase == Phase.REFUSING || this.seated + surplus.size() >= this.seats) ? surplus : List.of();
	}

	/**
	 * Return whether surplus callers arrive so fast that even their wait for a reply
	 * would use up the threads.
	 */
	synchronized boolean isUrgent(long now) {
		return 4L * this.callers.size() >= 3L * this.threads
				&& 2 * this.callers.stream().filter((each) -> now - each.startedAt() >= STUCK).count() >= this.seats;
	}

	/**
	 * Record that a caller was refused.
	 * @return whether it is the first one of this crowd
	 */
	synchronized boolean refused(long now) {
		this.lastRefusalAt = now;
		this.seatedAtLastRefusal = this.seated;
		if (this.phase != Phase.CROWDED) {
			return false;
		}
		this.phase = Phase.REFUSING;
		return true;
	}

	private enum Phase {

		CALM, CROWDED, REFUSING

	}

}
