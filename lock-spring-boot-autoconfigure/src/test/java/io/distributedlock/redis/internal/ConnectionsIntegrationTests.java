package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.pubsub.StatefulRedisClusterPubSubConnection;
import io.lettuce.core.internal.AsyncConnectionProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link Connections}.
 */
@Tag("full")
@Tag("internals")
class ConnectionsIntegrationTests {

	@Test
	void clientShutsDownThoughANodeWasBeingConnectedAtTheClose() {
		try (RedisClusterProcess cluster = RedisClusterProcess.start()) {
			RedisServerProcess first = cluster.nodes().get(0);
			RedisClusterClient client = RedisClusterClient.create(RedisURI.create(first.host(), first.port()));
			try {
				StatefulRedisClusterPubSubConnection<String, String> connection = client.connectPubSub();
				connection.getPartitions()
					.forEach((node) -> connection.getConnection(node.getNodeId()).sync().subscribe("hints"));
				addHalfConnectedNode(connection);
				Connections.closeFully(connection);
			}
			finally {
				assertThat(client.shutdownAsync(0, 5, TimeUnit.SECONDS)).succeedsWithin(Duration.ofSeconds(30));
			}
			await().untilAsserted(() -> assertThat(cluster.nodes())
				.allSatisfy((node) -> assertThat(String.valueOf(node.cli("CLIENT", "LIST"))).doesNotContain("sub=1")));
		}
	}

	/**
	 * Lettuce marks the connection to a node as complete just before it stores it. This
	 * leaves one in that state.
	 */
	@SuppressWarnings("unchecked")
	private static void addHalfConnectedNode(StatefulConnection<?, ?> connection) {
		Object writer = ReflectionTestUtils.getField(connection, "channelWriter");
		Object pool = ReflectionTestUtils.getField(writer, "clusterConnectionProvider");
		Object nodes = ReflectionTestUtils.getField(pool, "connectionProvider");
		((AsyncConnectionProvider<Object, ?, ?>) nodes).register("late", null);
	}

}
