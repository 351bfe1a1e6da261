package io.distributedlock.redis.internal;

import java.util.List;
import java.util.concurrent.CompletionStage;

import io.distributedlock.InternalApi;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;

/**
 * Connections to every node that may publish messages. They reconnect by themselves, and
 * then try once to subscribe again.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface PubSubNodes {

	/**
	 * Return the connections to the nodes that are known at present.
	 * @return a stage for each node, which ends when the connection is there
	 */
	List<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connections();

	/**
	 * Run an action whenever the nodes have changed.
	 * @param action the action
	 */
	void onChange(Runnable action);

	/**
	 * Close all connections. May take a moment.
	 */
	void close();

}
