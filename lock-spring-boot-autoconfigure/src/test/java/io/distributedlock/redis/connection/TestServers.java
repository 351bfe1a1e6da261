package io.distributedlock.redis.connection;

import io.lettuce.core.RedisClient;
import io.lettuce.core.codec.ByteArrayCodec;

/**
 * Creates {@link RedisServers} for tests in other packages.
 */
public final class TestServers {

	private TestServers() {
	}

	public static RedisServers connect(RedisClient client) {
		return new RedisServers(client.connect(ByteArrayCodec.INSTANCE));
	}

}
