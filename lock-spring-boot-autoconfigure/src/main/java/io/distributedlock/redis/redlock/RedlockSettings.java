package io.distributedlock.redis.redlock;

import java.time.Duration;

import io.distributedlock.InternalApi;
import io.distributedlock.LockSpec;
import io.distributedlock.redis.internal.RedisKeys;
import org.jspecify.annotations.Nullable;

import org.springframework.util.Assert;

/**
 * Settings of a {@link RedlockLockStore}.
 *
 * @param keyPrefix the prefix of all keys in Redis, without braces
 * @param nodeTimeout how long to wait for the vote of a node, or null to derive that from
 * the time to live of the lock, the round trip and the response timeout
 * @param connectTimeout how long to wait for a connection
 * @param maxTtl the longest time to live of a lock. A node that has restarted does not
 * vote for that long
 * @param nodesPersistEveryWrite whether the nodes have all their data after a restart, so
 * that they may vote at once
 * @param fenceTtl the shortest time for which the last fencing token of a key is
 * remembered; must be longer than the clocks of the nodes can differ
 * @param maxClockSkew by how much the clock of a node may differ from that of this
 * instance before there is a warning
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record RedlockSettings(String keyPrefix, @Nullable Duration nodeTimeout, Duration connectTimeout,
		Duration maxTtl, boolean nodesPersistEveryWrite, Duration fenceTtl, Duration maxClockSkew) {

	/**
	 * The longest time to wait for the vote of a node, beyond two round trips, if no time
	 * is set and a majority has replied.
	 */
	public static final Duration MAX_DEFAULT_NODE_TIMEOUT = Duration.ofMillis(50);

	/**
	 * Check the settings.
	 */
	public RedlockSettings {
		Assert.isTrue(RedisKeys.isValidPrefix(keyPrefix),
				"'keyPrefix' must not be empty and must not contain braces, white space or control characters");
		Assert.isTrue(nodeTimeout == null || nodeTimeout.isPositive(), "'nodeTimeout' must be positive");
		Assert.isTrue(connectTimeout.isPositive(), "'connectTimeout' must be positive");
		Assert.isTrue(maxTtl.compareTo(LockSpec.MIN_TTL) >= 0, "'maxTtl' must not be less than the least ttl");
		Assert.isTrue(fenceTtl.isPositive(), "'fenceTtl' must be positive");
		Assert.isTrue(maxClockSkew.isPositive(), "'maxClockSkew' must be positive");
	}

	/**
	 * Return the settings that apply when nothing is configured.
	 * @return the default settings
	 */
	public static RedlockSettings defaults() {
		return new RedlockSettings("lock:", null, Duration.ofSeconds(1), Duration.ofSeconds(30), false,
				Duration.ofSeconds(60), Duration.ofMillis(500));
	}

	/**
	 * Return how long to wait for a connection to a node.
	 */
	Duration connectTimeout(NodeSettings node) {
		return (node.connectTimeout() != null) ? node.connectTimeout() : this.connectTimeout;
	}

}
