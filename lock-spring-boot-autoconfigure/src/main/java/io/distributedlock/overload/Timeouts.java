package io.distributedlock.overload;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;

import io.distributedlock.watch.Obstacle;

/**
 * The callers that have lately used up their wait time, by cause: the outage, or one busy
 * key. Guarded by the {@link Crowd}.
 */
final class Timeouts {

	private final int limit;

	private final Deque<Timeout> recent = new ArrayDeque<>();

	/**
	 * The longest wait time that was used up, as of the last {@link #update}.
	 */
	private final Map<Cause, Long> longest = new HashMap<>();

	private final Map<Cause, Long> lastGrants = new HashMap<>();

	private final Map<Obstacle, Integer> counts = new EnumMap<>(Obstacle.class);

	/**
	 * Create an instance.
	 * @param limit how many time-outs to remember
	 */
	Timeouts(int limit) {
		this.limit = limit;
	}

	/**
	 * Return whether what has happened to callers with one wait time also holds for
	 * another caller. A call with several keys has a little less time for each further
	 * key, so the times need not be equal.
	 */
	static boolean covers(long waitTime, Caller caller) {
		return waitTime >= caller.waitTime() - caller.waitTime() / 10;
	}

	/**
	 * Record a wait that has ended without the lock, if its time was used up.
	 */
	void failed(Caller caller, Obstacle obstacle, long now) {
		long waited = now - caller.startedAt();
		if (waited >= caller.waitTime()) {
			if (this.recent.size() >= this.limit) {
				this.recent.removeFirst();
			}
			// Callers that arrive together time out together, so the next time-out may
			// be a whole wait away
			this.recent.add(new Timeout(Cause.of(obstacle, caller), caller.waitTime(), now + waited + waited / 4));
		}
	}

	/**
	 * Forget the time-outs of a key if its lock serves its waiters again: this caller had
	 * time to spare, and at the pace of the last two grants the others will, too.
	 * @param others the callers that still wait, for any key
	 */
	void granted(Caller caller, Collection<Caller> others, long now) {
		if (this.recent.isEmpty()) {
			return;
		}
		update(now);
		Cause cause = Cause.of(Obstacle.BUSY_LOCK, caller);
		Long previous = this.longest.containsKey(cause) ? this.lastGrants.put(cause, now) : null;
		if (previous == null) {
			return;
		}
		long behind = others.stream().filter((each) -> each.key().equals(caller.key())).count();
		long needed = Math.max(now - caller.startedAt(), behind * (now - previous));
		if (this.recent
			.removeIf((each) -> each.cause().equals(cause) && needed < each.waitTime() - each.waitTime() / 4)) {
			update(now);
		}
	}

	/**
	 * Forget old time-outs, and take new ones into account.
	 */
	void update(long now) {
		this.recent.removeIf((each) -> each.isOver(now));
		this.longest.clear();
		this.counts.clear();
		for (Timeout each : this.recent) {
			this.longest.merge(each.cause(), each.waitTime(), Math::max);
			this.counts.merge(each.cause().obstacle(), 1, Integer::sum);
		}
		this.lastGrants.keySet().retainAll(this.longest.keySet());
	}

	/**
	 * Return whether an obstacle has made a caller like this one wait in vain.
	 */
	boolean precede(Caller caller, Obstacle obstacle) {
		Long waitTime = this.longest.get(Cause.of(obstacle, caller));
		return waitTime != null && covers(waitTime, caller);
	}

	int count(Obstacle obstacle) {
		return this.counts.getOrDefault(obstacle, 0);
	}

	private record Cause(Obstacle obstacle, String key) {

		static Cause of(Obstacle obstacle, Caller caller) {
			return new Cause(obstacle, (obstacle == Obstacle.OUTAGE) ? "" : caller.key());
		}

	}

	private record Timeout(Cause cause, long waitTime, long countsUntil) {

		boolean isOver(long now) {
			return now - this.countsUntil >= 0;
		}

	}

}
