package io.distributedlock.redis.redlock;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

import io.distributedlock.redis.internal.Connections;
import io.distributedlock.redis.internal.EvictionPolicy;
import io.distributedlock.redis.internal.RedisErrors;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.api.StatefulRedisConnection;

/**
 * One connection to a node, for as long as it lasts. It never reconnects: after a loss of
 * the connection the node must be checked again before it may vote.
 */
final class NodeConnection {

	private final Node node;

	private final StatefulRedisConnection<byte[], byte[]> connection;

	private final long votesFrom;

	private final AtomicBoolean closed = new AtomicBoolean();

	/**
	 * Create a connection.
	 * @param votesFrom the time from which the node may vote, in terms of
	 * {@link System#nanoTime()}
	 */
	NodeConnection(Node node, StatefulRedisConnection<byte[], byte[]> connection, long votesFrom) {
		this.node = node;
		this.connection = connection;
		this.votesFrom = votesFrom;
	}

	Node node() {
		return this.node;
	}

	/**
	 * Return the nanoseconds until the node may vote, zero or less if it may vote now.
	 */
	long quarantine(long now) {
		return this.votesFrom - now;
	}

	boolean isVoting(long now) {
		return quarantine(now) <= 0;
	}

	/**
	 * Run a script that gives no owner a vote or a place.
	 */
	<R> CompletionStage<R> run(ScriptCall<?, R> call) {
		return run(call, ScriptCall.Sender.ALWAYS);
	}

	/**
	 * Run a script.
	 * @param sender sends its commands. That is the owner, if the script may give it a
	 * vote or a place
	 */
	<R> CompletionStage<R> run(ScriptCall<?, R> call, ScriptCall.Sender sender) {
		try {
			return call.on(this.connection.async(), sender);
		}
		catch (RuntimeException ex) {
			return CompletableFuture.failedStage(RedisErrors.translate(ex));
		}
	}

	/**
	 * Remove something now, and once more when the node is back if there is no answer.
	 * @return 1 if the owner held the lock, otherwise 0
	 */
	CompletionStage<Long> remove(Leftover leftover) {
		return run(leftover.removal(), leftover.sender()).whenComplete((ignored, failure) -> {
			if (failure != null) {
				this.node.removeLater(leftover);
			}
		});
	}

	/**
	 * Return the time of the node, seconds and microseconds.
	 */
	CompletionStage<List<byte[]>> time() {
		return this.connection.async().time();
	}

	/**
	 * Take one step through all keys.
	 */
	CompletionStage<KeyScanCursor<byte[]>> scan(ScanCursor cursor, ScanArgs arguments) {
		try {
			return this.connection.async().scan(cursor, arguments);
		}
		catch (RuntimeException ex) {
			return CompletableFuture.failedStage(RedisErrors.translate(ex));
		}
	}

	/**
	 * Return the eviction policy of the node, if it reveals it within a second.
	 */
	CompletionStage<EvictionPolicy> evictionPolicy() {
		return evictionPolicy(this.connection);
	}

	/**
	 * Return the eviction policy of a node that is not admitted yet.
	 */
	static CompletionStage<EvictionPolicy> evictionPolicy(StatefulRedisConnection<byte[], byte[]> connection) {
		try {
			return connection.async()
				.info("memory")
				.toCompletableFuture()
				.orTimeout(1, TimeUnit.SECONDS)
				.handle((info, failure) -> (failure != null) ? EvictionPolicy.UNKNOWN : EvictionPolicy.read(info));
		}
		catch (RuntimeException ex) {
			return CompletableFuture.completedStage(EvictionPolicy.UNKNOWN);
		}
	}

	CompletionStage<Long> publish(String channel, String message) {
		return this.connection.async()
			.publish(channel.getBytes(StandardCharsets.UTF_8), message.getBytes(StandardCharsets.UTF_8));
	}

	void close() {
		if (this.closed.compareAndSet(false, true)) {
			Connections.close(this.connection);
		}
	}

}
