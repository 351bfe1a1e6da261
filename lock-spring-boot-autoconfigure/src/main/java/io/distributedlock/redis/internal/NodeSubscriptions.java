package io.distributedlock.redis.internal;

import java.net.SocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;

/**
 * Subscribes to one channel on the connection to each node, and knows on which of them
 * that has succeeded. It neither opens nor closes connections.
 */
final class NodeSubscriptions {

	private final String channel;

	private final RedisPubSubAdapter<String, String> messages;

	private final Runnable onSubscribed;

	private final Consumer<Throwable> onRefused;

	private final Reconnections reconnections = new Reconnections();

	private final Set<StatefulRedisPubSubConnection<String, String>> subscribed = ConcurrentHashMap.newKeySet();

	/**
	 * Create an instance. The callbacks run on Lettuce's threads, and must not block.
	 * @param channel the name of the channel
	 * @param onMessage receives each message
	 * @param onSubscribed runs once when a connection has subscribed, and once after each
	 * reconnection. Lettuce's own notice would come twice, because of {@link #confirm}
	 * @param onRefused is told why a connection that has come back could not subscribe
	 */
	NodeSubscriptions(String channel, Consumer<String> onMessage, Runnable onSubscribed,
			Consumer<Throwable> onRefused) {
		this.channel = channel;
		this.onSubscribed = onSubscribed;
		this.onRefused = onRefused;
		this.messages = new RedisPubSubAdapter<>() {

			@Override
			public void message(String from, String message) {
				onMessage.accept(message);
			}

		};
	}

	boolean isAnyConnected() {
		return this.subscribed.stream().anyMatch(StatefulRedisPubSubConnection::isOpen);
	}

	boolean hasSubscribed(CompletionStage<StatefulRedisPubSubConnection<String, String>> connection) {
		return connection.thenApply(this.subscribed::contains)
			.exceptionally((failure) -> false)
			.toCompletableFuture()
			.getNow(false);
	}

	/**
	 * Subscribe to all nodes that are missing. One node that can be reached is enough,
	 * and the others are subscribed as soon as they can be reached.
	 * @param timeout how long to wait for each node, in nanoseconds
	 */
	CompletionStage<Void> subscribe(List<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connections,
			long timeout) {
		CompletableFuture<Void> complete = Futures.allOf(connections.stream()
			.map((connection) -> LockTimer.SHARED
				.limit(connection.thenCompose(this::subscribe).toCompletableFuture().copy(), timeout)));
		return complete
			.exceptionallyCompose((failure) -> isAnyConnected() ? CompletableFuture.completedStage(null) : complete);
	}

	/**
	 * Subscribe to a node, if publishing there is allowed, too: the scripts need it.
	 */
	private CompletionStage<Void> subscribe(StatefulRedisPubSubConnection<String, String> connection) {
		if (this.subscribed.contains(connection)) {
			return CompletableFuture.completedStage(null);
		}
		// Remove the listeners first, so that none is added twice after a failed attempt
		connection.removeListener(this.messages);
		connection.addListener(this.messages);
		connection.removeListener(this.reconnections);
		connection.addListener(this.reconnections);
		return connection.async()
			.publish(this.channel, "")
			.exceptionallyCompose((failure) -> RedisErrors.isForbidden(failure) ? CompletableFuture.failedStage(failure)
					: CompletableFuture.completedStage(0L))
			.thenCompose((receivers) -> connection.async().subscribe(this.channel))
			.thenRun(() -> {
				this.subscribed.add(connection);
				this.onSubscribed.run();
			});
	}

	/**
	 * Repeat the subscription of a connection that has come back, to learn whether it
	 * holds. Lettuce tries only once, and only logs a refusal, such as {@code BUSY}.
	 */
	private void confirm(StatefulRedisPubSubConnection<String, String> connection) {
		connection.async().subscribe(this.channel).whenComplete((_, failure) -> {
			if (failure == null) {
				this.onSubscribed.run();
			}
			// A connection that was lost again is confirmed when it is back
			else if (connection.isOpen() && this.subscribed.remove(connection)) {
				this.onRefused.accept(failure);
			}
		});
	}

	CompletionStage<Void> ping() {
		return Futures.allOf(
				this.subscribed.stream().map((connection) -> connection.async().ping().exceptionally((failure) -> "")));
	}

	/**
	 * Forget the connections to nodes that have left. One that is only interrupted stays,
	 * so that it is confirmed when it is back.
	 */
	void forgetClosed() {
		this.subscribed.removeIf(Connections::isClosed);
	}

	void forgetAll() {
		this.subscribed.clear();
	}

	/**
	 * Confirms the subscription of each connection that has come back.
	 */
	private final class Reconnections implements RedisConnectionStateListener {

		@Override
		public void onRedisConnected(RedisChannelHandler<?, ?> connection, SocketAddress address) {
			NodeSubscriptions.this.subscribed.stream()
				.filter(connection::equals)
				.forEach(NodeSubscriptions.this::confirm);
		}

	}

}
