package io.distributedlock.overload;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.watch.Obstacle;

/**
 * Detects an overload in which many callers use up their wait time, because of an outage
 * or a busy key. Only {@link WaitingLoad} calls it, under its monitor.
 * <p>
 * A wait that was spent partly on a busy lock and partly in an outage counts for neither
 * cause, because a new caller that meets only one of the two may well be served.
 */
final class Timeouts {

	private final int threads;

	/**
	 * How many recent timeouts for one obstacle show an overload.
	 */
	private final int threshold;

	private final Deque<Timeout> recent = new ArrayDeque<>();

	/**
	 * For each cause, the longest wait time that a caller has used up. Has only causes
	 * whose obstacle has reached the {@link #threshold}.
	 */
	private final Map<Cause, Long> longest = new HashMap<>();

	/**
	 * By key, the callers during whose wait nobody was granted the lock.
	 */
	private final Map<String, Set<Caller>> stalled = new HashMap<>();

	private long lastOutageAt;

	Timeouts(int threads, long now) {
		this.threads = threads;
		this.threshold = Math.max(threads / 4, 1);
		this.lastOutageAt = now;
	}

	/**
	 * Record that a caller waits. Either {@link #failed} or {@link #granted} must follow.
	 */
	void waits(Caller caller) {
		this.stalled.computeIfAbsent(caller.key(), (key) -> new HashSet<>()).add(caller);
	}

	void failed(Caller caller, Obstacle obstacle, long now) {
		Set<Caller> ofKey = this.stalled.get(caller.key());
		boolean noGrant = ofKey != null && ofKey.remove(caller);
		this.stalled.remove(caller.key(), Set.of());
		if (obstacle == Obstacle.OUTAGE) {
			this.lastOutageAt = now;
		}
		long waited = now - caller.startedAt();
		boolean oneCause = (obstacle == Obstacle.OUTAGE) ? noGrant : now - this.lastOutageAt >= waited;
		if (waited >= caller.waitTime() && oneCause) {
			if (this.recent.size() >= this.threads) {
				this.recent.removeFirst();
			}
			// A timeout counts for a little more than another wait. Callers that arrive
			// together time out together, so the next timeout may be that far away
			this.recent.add(new Timeout(Cause.of(obstacle, caller), caller.waitTime(), now + waited + margin(waited)));
		}
	}

	/**
	 * Forget the timeouts of a key if its lock serves a caller with time to spare.
	 */
	void granted(Caller caller, long now) {
		this.stalled.remove(caller.key());
		Cause cause = Cause.of(Obstacle.BUSY_LOCK, caller);
		long waited = now - caller.startedAt();
		if (this.recent
			.removeIf((each) -> each.cause().equals(cause) && waited < each.waitTime() - margin(each.waitTime()))) {
			update(now);
		}
	}

	private static long margin(long waitTime) {
		return waitTime / 4;
	}

	/**
	 * Forget old timeouts, and take new ones into account.
	 */
	void update(long now) {
		this.recent.removeIf((each) -> now - each.countsUntil() >= 0);
		this.longest.clear();
		for (Obstacle obstacle : Obstacle.values()) {
			List<Timeout> same = this.recent.stream().filter((each) -> each.cause().obstacle() == obstacle).toList();
			if (same.size() >= this.threshold) {
				same.forEach((each) -> this.longest.merge(each.cause(), each.waitTime(), Math::max));
			}
		}
	}

	/**
	 * Return whether a caller is likely to time out, too. That is so if the timeouts for
	 * the obstacle have reached the {@link #threshold}, and one of them had at least this
	 * caller's wait time and, for a busy lock, its key.
	 */
	boolean predictsTimeout(Caller caller, Obstacle obstacle) {
		Long waitTime = this.longest.get(Cause.of(obstacle, caller));
		return waitTime != null && caller.waitsAtMost(waitTime);
	}

	private record Cause(Obstacle obstacle, String key) {

		static Cause of(Obstacle obstacle, Caller caller) {
			return new Cause(obstacle, (obstacle == Obstacle.OUTAGE) ? "" : caller.key());
		}

	}

	private record Timeout(Cause cause, long waitTime, long countsUntil) {

	}

}
