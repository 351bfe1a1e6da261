package io.distributedlock.redis.internal;

import java.time.Duration;

import io.distributedlock.InternalApi;

/**
 * The time limits of the connections for locks, derived from the response timeout.
 *
 * @param responseTimeout how long a caller without a wait time waits for the store
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record TimeLimits(Duration responseTimeout) {

	private static final Duration MIN_REPLY = Duration.ofSeconds(2);

	private static final Duration WARM_UP = Duration.ofMillis(1500);

	/**
	 * The limits for the default response timeout.
	 */
	public static final TimeLimits DEFAULT = new TimeLimits(MIN_REPLY);

	/**
	 * Return how long a reply may take: at least two seconds, as impatient callers are no
	 * reason to give up a connection.
	 */
	public Duration reply() {
		return (this.responseTimeout.compareTo(MIN_REPLY) > 0) ? this.responseTimeout : MIN_REPLY;
	}

	/**
	 * Return how long a connection that used to reply quickly may be silent. Callers then
	 * have time left for another connection.
	 * @return the limit
	 */
	public Duration silence() {
		return reply().dividedBy(2);
	}

	/**
	 * Return how long the first reply on a connection may take. A server or a proxy that
	 * has just started may need that time, and another connection would not be faster.
	 * @return the limit
	 */
	public Duration firstReply() {
		return reply().plus(WARM_UP);
	}

}
