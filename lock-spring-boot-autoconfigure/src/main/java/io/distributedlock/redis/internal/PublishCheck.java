package io.distributedlock.redis.internal;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletionStage;

import io.distributedlock.InternalApi;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;

/**
 * Finds out whether scripts can publish, and whether their server has a subscriber.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class PublishCheck {

	private static final LuaScript PUBLISH = LuaScript.load("try-publish.lua");

	private PublishCheck() {
	}

	/**
	 * Let a script publish an empty message.
	 * @param commands the connection
	 * @param key any key that the Redis user may use
	 * @param channel the channel of this instance
	 * @return false if the server has counted no subscriber. Fails with an
	 * {@link UnsupportedOperationException} if scripts cannot publish
	 */
	public static CompletionStage<Boolean> run(RedisClusterAsyncCommands<byte[], byte[]> commands, byte[] key,
			String channel) {
		return PUBLISH
			.runSource(commands, ScriptOutputType.VALUE, Replies::text, new byte[][] { key },
					channel.getBytes(StandardCharsets.UTF_8))
			.thenApply((reply) -> {
				if (reply.equals("0")) {
					return false;
				}
				// An unknown error counts as a refusal here, as waiters that poll lose
				// nothing but time
				if (!reply.isEmpty() && !RedisErrors.hasTemporaryCode(reply)) {
					throw new UnsupportedOperationException("PUBLISH in a script: " + reply);
				}
				return true;
			});
	}

}
