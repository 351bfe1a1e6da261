package io.distributedlock.interceptor;

import java.time.Duration;

import org.jspecify.annotations.Nullable;

/**
 * What an annotation may ask of the store.
 *
 * @param maxTtl the longest time to live, or null if there is no limit
 * @param countsPermits whether a lock may have several permits
 */
record StoreLimits(@Nullable Duration maxTtl, boolean countsPermits) {

	static final StoreLimits NONE = new StoreLimits(null, true);

	/**
	 * Each node of a quorum can only count its own votes, so it cannot limit permits.
	 */
	static StoreLimits ofRedlock(Duration maxTtl) {
		return new StoreLimits(maxTtl, false);
	}

}
