package io.distributedlock.simulation;

import java.util.Locale;

/**
 * All times of the simulation are nanoseconds, counted from its start.
 */
final class Nanos {

	/**
	 * The last time of something that has not happened yet. Sums with it do not overflow.
	 */
	static final long LONG_AGO = Long.MIN_VALUE / 4;

	private Nanos() {
	}

	static long millis(long millis) {
		return millis * 1_000_000;
	}

	static long seconds(long seconds) {
		return millis(seconds * 1000);
	}

	static String format(long nanos) {
		return String.format(Locale.ROOT, "%.2f ms", nanos / 1e6);
	}

}
