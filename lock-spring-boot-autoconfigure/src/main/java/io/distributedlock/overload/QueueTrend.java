package io.distributedlock.overload;

import java.util.Map.Entry;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Tells whether the server's queue grows steadily, as it does in an overload. Guarded by
 * the {@link Crowd}.
 * <p>
 * A new record length would not be enough. After a burst, or the start of many clients
 * that each await their last reply, the queue still gains the requests that need no lock.
 * So the last third of the queue must have come at about the same pace as the middle one.
 */
final class QueueTrend {

	/**
	 * By which factor the two paces may differ.
	 */
	private static final int TOLERANCE = 3;

	/**
	 * For each length up to the current one, when the queue was last that short.
	 */
	private final NavigableMap<Integer, Long> lastSeen = new TreeMap<>();

	private int peak;

	/**
	 * Record the length of the queue.
	 * @return whether it is growing
	 */
	boolean add(int length, long now) {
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
		return last <= TOLERANCE * middle && middle <= TOLERANCE * last;
	}

	/**
	 * Forget the past, in which the queue was empty or kept short.
	 */
	void restart(long now) {
		this.lastSeen.clear();
		this.lastSeen.put(0, now);
		this.peak = 0;
	}

}
