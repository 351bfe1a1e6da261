package io.distributedlock.overload;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

import io.distributedlock.watch.Obstacle;
import org.jspecify.annotations.Nullable;

/**
 * The callers that have lately used up their wait time, by cause: the outage, or one busy
 * key. Guarded by the {@link Crowd}.
 * <p>
 * A wait that was spent partly in a queue and partly in an outage counts for neither,
 * because a new caller that meets only one of the two may well be served.
 */
final class Timeouts {

	private final int limit;

	private final Deque<Timeout> recent = new ArrayDeque<>();

	/**
	 * The longest wait time that was used up, as of the last {@link #update}.
	 */
	private final Map<Cause, Long> longest = new HashMap<>();

	private final Map<Obstacle, Integer> counts = new EnumMap<>(Obstacle.class);

	/**
	 * The keys for which callers wait.
	 */
	private final Map<String, Line> lines = new HashMap<>();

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
	 * Record that a caller waits. Either {@link #failed} or {@link #granted} must follow.
	 */
	void waits(Caller caller) {
		this.lines.computeIfAbsent(caller.key(), (key) -> new Line()).waiters++;
	}

	private Line leave(Caller caller) {
		Line line = Objects.requireNonNull(this.lines.get(caller.key()));
		line.waiters--;
		if (line.waiters == 0) {
			this.lines.remove(caller.key());
		}
		return line;
	}

	/**
	 * Record a wait that has ended without the lock, if one cause has used up its time.
	 */
	void failed(Caller caller, Obstacle obstacle, long now) {
		Line line = leave(caller);
		if (obstacle == Obstacle.OUTAGE) {
			line.lastOutage = now;
		}
		Long otherCause = (obstacle == Obstacle.OUTAGE) ? line.lastGrant : line.lastOutage;
		long waited = now - caller.startedAt();
		if (waited >= caller.waitTime() && (otherCause == null || now - otherCause >= waited)) {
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
	 */
	void granted(Caller caller, long now) {
		Line line = leave(caller);
		Long previous = line.lastGrant;
		line.lastGrant = now;
		if (previous == null || this.recent.isEmpty()) {
			return;
		}
		update(now);
		Cause cause = Cause.of(Obstacle.BUSY_LOCK, caller);
		long needed = Math.max(now - caller.startedAt(), line.waiters * (now - previous));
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

	/**
	 * The callers that wait for one key, and when one of them last left for a reason.
	 */
	private static final class Line {

		int waiters;

		@Nullable Long lastGrant;

		@Nullable Long lastOutage;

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
