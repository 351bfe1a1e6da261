package io.distributedlock.overload;

import java.time.Duration;
import java.util.Map.Entry;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Watches the queue of requests that wait for a thread of the web server. A hot lock can
 * make that queue grow although each caller gets the lock within its wait time, so no
 * timeout reveals the overload. Only {@link WaitingLoad} calls this class, under its
 * monitor.
 * <p>
 * While callers are refused, the length of the queue proves nothing: refusals shorten it,
 * and clients that try again at once lengthen it. So a growing queue permits refusals
 * only for a limited time, a <em>round</em>, and is then measured again. The first round
 * begins when requests have queued for a whole wait time. A round that follows soon
 * begins as soon as the queue is backed up and grows.
 */
final class RequestQueue {

	/**
	 * The server is backed up if a request waits this long for a thread.
	 */
	private static final long BACKED_UP = Duration.ofMillis(400).toNanos();

	/**
	 * For how long a round of refusals goes on when the server is no longer backed up.
	 */
	private static final long ROUND = Duration.ofSeconds(2).toNanos();

	/**
	 * By which factor the pace of a steady growth may vary.
	 */
	private static final int PACE_TOLERANCE = 3;

	/**
	 * For each length up to the current one, when the queue was last that short.
	 */
	private final NavigableMap<Integer, Long> lastSeen = new TreeMap<>();

	private int peak;

	private long delay;

	private boolean growing;

	private long roundEnd;

	/**
	 * The longest wait time of the callers that were refused. It returns to 0 when nobody
	 * has been refused for that long, and for at least a {@link #ROUND}.
	 */
	private long refusedWaitTime;

	private long lastRefusedAt;

	RequestQueue(long now) {
		this.roundEnd = now;
	}

	/**
	 * Forget the recorded lengths of the queue. Only lengths that are recorded while
	 * callers wait for locks, and while none is refused, show whether these callers make
	 * the queue grow.
	 */
	void restart(long now) {
		this.lastSeen.clear();
		this.lastSeen.put(0, now);
		this.peak = 0;
		this.growing = false;
	}

	/**
	 * Record the state of the queue.
	 * @param hidden whether more requests may wait than are counted. The queue is then
	 * assumed to grow
	 * @param delay for how long a request has been waiting for a thread
	 */
	void update(int length, boolean hidden, long delay, long now) {
		if (now - this.lastRefusedAt >= Math.max(this.refusedWaitTime, ROUND)) {
			this.refusedWaitTime = 0;
		}
		if (now - this.roundEnd < 0) {
			restart(now);
		}
		this.delay = delay;
		this.growing = (growsSteadily(length, now) || hidden) && Math.min(delay, now - this.roundEnd) >= BACKED_UP;
	}

	/**
	 * Return whether the queue has reached a new peak, and has gained its last third at
	 * about the same pace as the middle one. A peak alone proves no overload: after a
	 * burst, the queue still slowly gains the requests that need no lock.
	 */
	private boolean growsSteadily(int length, long now) {
		this.lastSeen.tailMap(length, true).clear();
		this.lastSeen.put(length, now);
		boolean longest = length > this.peak;
		this.peak = longest ? length : Math.min(this.peak, 2 * length);
		Entry<Integer, Long> oneThird = this.lastSeen.floorEntry(length / 3);
		Entry<Integer, Long> twoThirds = this.lastSeen.floorEntry(2 * length / 3);
		if (!longest || oneThird == null || twoThirds == null) {
			return false;
		}
		long middle = twoThirds.getValue() - oneThird.getValue();
		long last = now - twoThirds.getValue();
		return last <= PACE_TOLERANCE * middle && middle <= PACE_TOLERANCE * last;
	}

	boolean isBackedUp() {
		return this.delay >= BACKED_UP;
	}

	boolean hasRecentRefusals() {
		return this.refusedWaitTime > 0;
	}

	boolean permitsRefusal(Caller caller, long now) {
		return isInRound(now) && (this.delay > caller.waitTime() || caller.waitsAtMost(this.refusedWaitTime));
	}

	private boolean isInRound(long now) {
		return this.growing || now - this.roundEnd < 0;
	}

	/**
	 * Record that a caller was refused for a busy lock.
	 */
	void refused(Caller caller, long now) {
		if (isInRound(now) && isBackedUp()) {
			this.roundEnd = now + ROUND;
		}
		this.lastRefusedAt = now;
		this.refusedWaitTime = Math.max(this.refusedWaitTime, caller.waitTime());
	}

}
