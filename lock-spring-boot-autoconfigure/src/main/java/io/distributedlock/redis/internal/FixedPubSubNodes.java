package io.distributedlock.redis.internal;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future.State;
import java.util.function.Supplier;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.FutureWaits;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.jspecify.annotations.Nullable;

/**
 * One Redis, the primary that Sentinel names, or a static set of nodes.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class FixedPubSubNodes implements PubSubNodes {

	private final List<Node> nodes;

	private final Runnable closer;

	/**
	 * Create nodes that are not connected yet.
	 * @param connectors connect to one node each, without blocking
	 * @param closer closes the clients of the connections
	 */
	public FixedPubSubNodes(List<Supplier<CompletionStage<StatefulRedisPubSubConnection<String, String>>>> connectors,
			Runnable closer) {
		this.nodes = connectors.stream().map(Node::new).toList();
		this.closer = closer;
	}

	@Override
	public List<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connections() {
		return this.nodes.stream().map(Node::connection).toList();
	}

	@Override
	public void onChange(Runnable action) {
		// The nodes never change, so the action never runs
	}

	@Override
	public void close() {
		this.nodes.forEach(Node::close);
		this.closer.run();
	}

	/**
	 * Node with its connection. If the last attempt to connect has failed, the next use
	 * of the node starts another one.
	 */
	private static final class Node {

		private final Supplier<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connector;

		private @Nullable CompletableFuture<StatefulRedisPubSubConnection<String, String>> connection;

		private boolean closed;

		Node(Supplier<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connector) {
			this.connector = connector;
		}

		synchronized CompletionStage<StatefulRedisPubSubConnection<String, String>> connection() {
			CompletableFuture<StatefulRedisPubSubConnection<String, String>> current = this.connection;
			if (this.closed) {
				return CompletableFuture.failedStage(new IllegalStateException("The node has been left"));
			}
			if (current == null || current.isCompletedExceptionally()) {
				current = this.connector.get().toCompletableFuture();
				this.connection = current;
			}
			return current;
		}

		void close() {
			CompletableFuture<StatefulRedisPubSubConnection<String, String>> current;
			synchronized (this) {
				this.closed = true;
				current = this.connection;
			}
			if (current != null && current.state() == State.SUCCESS) {
				Connections.closeFully(FutureWaits.join(current));
			}
			else if (current != null) {
				CompletionStage<StatefulRedisPubSubConnection<String, String>> late = current;
				late.thenAccept(Connections::close);
			}
		}

	}

}
