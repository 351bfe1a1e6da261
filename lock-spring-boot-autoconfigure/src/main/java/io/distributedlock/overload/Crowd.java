package io.distributedlock.overload;

import java.time.Duration;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

import io.distributedlock.watch.Obstacle;
import org.jspecify.annotations.Nullable;

/**
 * The threads of the web server that wait for locks, and the rule that decides which of
 * them may be refused. Times are those of the monotonic clock.
 * <p>
 * The rule predicts nothing, because a burst or a failover looks like an overload until
 * it ends. A caller may be refused only after one of these has happened:
 * <ul>
 * <li>Callers before it have {@link Timeouts timed out} for the same cause. Either they
 * were many, or the server's queue is growing.
 * <li>A request has waited for a thread for longer than the caller's wait time, and the
 * server's queue is growing. The caller might still get its lock, so this holds only if
 * it {@link Caller#failsLoudly fails loudly}.
 * </ul>
 * Refusals hide whether the queue would still grow, and clients that try again at once
 * look like an overload. So a growing queue permits only one round of refusals. The next
 * round begins if the queue grows again, without waiting for a whole wait time.
 * <p>
 * The callers that may be refused share half of the threads as {@link Seats}, in the
 * order of their arrival. Only those without a seat are refused.
 */
final class Crowd {

	/**
	 * For how long the waiters must be few until the crowd is over. Waiters that have
	 * arrived together also leave together, for a moment.
	 */
	private static final long CALM = Duration.ofSeconds(1).toNanos();

	/**
	 * The server is backed up if a request waits this long for a thread.
	 */
	private static final long BACKED_UP = Duration.ofMillis(400).toNanos();

	/**
	 * For how long a round of refusals goes on when the server is no longer backed up.
	 */
	private static final long ROUND = Duration.ofSeconds(2).toNanos();

	private final int half;

	private final int manyTimeouts;

	private final Set<Caller> callers = new LinkedHashSet<>();

	private final Timeouts timeouts;

	private final QueueTrend trend = new QueueTrend();

	private Seats seats;

	private boolean reviewed;

	private boolean anyRefused;

	private long lastCrowdedAt;

	private long delay;

	private boolean fallingBehind;

	private long roundEnd;

	/**
	 * The longest wait time of the callers that were refused for a busy lock. It returns
	 * to 0 when none was for that long.
	 */
	private long refusedWaitTime;

	private long lastRefusedAsBusyAt;

	/**
	 * Since when the server has been backed up by a crowd of which nobody was refused.
	 */
	private long toleratedSince;

	Crowd(int threads, long now) {
		this.half = Math.max(threads / 2, 1);
		this.manyTimeouts = Math.max(threads / 4, 1);
		this.timeouts = new Timeouts(threads);
		this.seats = new Seats(this.half);
		this.roundEnd = now;
	}

	/**
	 * Add a caller that begins to wait.
	 * @return whether a crowd begins, which must be {@link #review reviewed} from now on
	 */
	synchronized boolean add(Caller caller, long now) {
		this.callers.add(caller);
		this.timeouts.waits(caller);
		seat(caller, now);
		if (this.callers.size() < this.half) {
			return false;
		}
		this.lastCrowdedAt = now;
		if (this.reviewed) {
			return false;
		}
		this.reviewed = true;
		this.anyRefused = false;
		this.trend.restart(now);
		this.toleratedSince = now;
		return true;
	}

	synchronized boolean contains(Caller caller) {
		return this.callers.contains(caller);
	}

	/**
	 * Remove a caller whose wait has ended.
	 * @param obstacle what has kept it from its lock, or null if that was granted
	 */
	synchronized void remove(Caller caller, @Nullable Obstacle obstacle, long now) {
		this.callers.remove(caller);
		this.seats.remove(caller);
		if (obstacle != null) {
			this.timeouts.failed(caller, obstacle, now);
		}
		else {
			this.timeouts.granted(caller, now);
		}
	}

	/**
	 * Take note of the server's queue, and end the crowd if it has dispersed.
	 * @param delay for how long a request has been waiting for a thread
	 * @param queued how many requests are waiting
	 * @param hidden whether more requests may wait where they cannot be counted
	 * @return whether the crowd lasts
	 */
	synchronized boolean review(long now, long delay, int queued, boolean hidden) {
		this.timeouts.update(now);
		if (this.callers.size() >= this.half) {
			this.lastCrowdedAt = now;
		}
		if (delay < BACKED_UP) {
			this.toleratedSince = now;
		}
		long sinceRound = now - this.roundEnd;
		if (now - this.lastRefusedAsBusyAt >= Math.max(this.refusedWaitTime, ROUND)) {
			this.refusedWaitTime = 0;
		}
		this.reviewed = now - this.lastCrowdedAt < CALM || sinceRound < 0 || this.refusedWaitTime > 0;
		if (sinceRound < 0) {
			this.trend.restart(now);
		}
		// If the growth cannot be seen, the delay alone must do
		boolean growing = this.trend.add(queued, now) || (hidden
				&& (this.refusedWaitTime > 0 || this.callers.stream().allMatch((each) -> delay > each.waitTime())));
		this.delay = delay;
		this.fallingBehind = this.reviewed && growing && Math.min(delay, sinceRound) >= BACKED_UP;
		this.seats = new Seats(this.half);
		this.callers.forEach((caller) -> seat(caller, now));
		return this.reviewed;
	}

	private void seat(Caller caller, long now) {
		if (this.reviewed && !groundsToRefuse(caller, now).isEmpty()) {
			this.seats.add(caller);
		}
	}

	/**
	 * Return the callers that may be refused and have no seat, the latest first.
	 */
	synchronized List<Caller> surplus() {
		return this.seats.surplus();
	}

	/**
	 * Return the obstacles for which a caller may be refused.
	 */
	synchronized Set<Obstacle> groundsToRefuse(Caller caller, long now) {
		boolean inRound = isInRound(now);
		Set<Obstacle> grounds = EnumSet.noneOf(Obstacle.class);
		for (Obstacle obstacle : Obstacle.values()) {
			if ((inRound || this.timeouts.count(obstacle) >= this.manyTimeouts)
					&& this.timeouts.precede(caller, obstacle)) {
				grounds.add(obstacle);
			}
		}
		if (inRound && caller.failsLoudly()
				&& (this.delay > caller.waitTime() || Timeouts.covers(this.refusedWaitTime, caller))) {
			grounds.add(Obstacle.BUSY_LOCK);
		}
		return grounds;
	}

	private boolean isInRound(long now) {
		return this.fallingBehind || now - this.roundEnd < 0;
	}

	/**
	 * Record that a caller was refused.
	 * @return whether it is the first one of this crowd
	 */
	synchronized boolean refused(Caller caller, Obstacle obstacle, long now) {
		this.lastCrowdedAt = now;
		this.toleratedSince = now;
		if (isInRound(now) && this.delay >= BACKED_UP) {
			this.roundEnd = now + ROUND;
		}
		if (obstacle == Obstacle.BUSY_LOCK) {
			this.lastRefusedAsBusyAt = now;
			this.refusedWaitTime = Math.max(this.refusedWaitTime, caller.waitTime());
		}
		boolean first = !this.anyRefused;
		this.anyRefused = true;
		return first;
	}

	/**
	 * Find out whether waiters have backed up the server for a whole wait time, without
	 * being refused. The next result needs another wait time.
	 * @return the key for which most of them wait, or null if they have not
	 */
	synchronized @Nullable String takeToleratedKey(long now) {
		long tolerated = now - this.toleratedSince;
		if (tolerated < CALM) {
			return null;
		}
		Map<String, Integer> byKey = new HashMap<>();
		this.callers.stream()
			.filter((each) -> tolerated >= each.waitTime())
			.forEach((each) -> byKey.merge(each.key(), 1, Integer::sum));
		if (byKey.values().stream().mapToInt(Integer::intValue).sum() < this.half) {
			return null;
		}
		this.toleratedSince = now;
		return Collections.max(byKey.entrySet(), Map.Entry.comparingByValue()).getKey();
	}

}
