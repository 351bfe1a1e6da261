package io.distributedlock.simulation;

import java.util.HashMap;
import java.util.Map;

/**
 * Measures for how long a condition has been true of each lock without a break.
 */
final class Stopwatch {

	private final Map<Lock, Long> since = new HashMap<>();

	long measure(Lock lock, boolean condition, long now) {
		if (!condition) {
			reset(lock);
			return 0;
		}
		return now - this.since.computeIfAbsent(lock, (first) -> now);
	}

	void reset(Lock lock) {
		this.since.remove(lock);
	}

}
