package io.distributedlock.redis.replica;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.redis.RedisLockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.redis.command.LockScripts;
import io.distributedlock.redis.internal.LuaScript;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for hand-over with replicas, to which a primary forwards published messages.
 */
@Timeout(60)
class ReplicatedHandOverIntegrationTests {

	/**
	 * This happens after a failover, when the waiter still listens to the former primary.
	 */
	@Test
	void waiterThatListensOnAReplicaIsOnlyToldToAsk() {
		try (ReplicatedRedis redis = ReplicatedRedis.start();
				RedisClient client = RedisClient.create(RedisURI.create("127.0.0.1", redis.replica().port()));
				StatefulRedisPubSubConnection<String, String> waiter = client.connectPubSub()) {
			Queue<String> messages = new ConcurrentLinkedQueue<>();
			waiter.addListener(new RedisPubSubAdapter<>() {

				@Override
				public void message(String channel, String message) {
					messages.add(message);
				}

			});
			waiter.sync().subscribe("grants:waiter");
			RedisServerProcess master = redis.master();
			master.cli("SET", "lock", "holder#1");
			master.cli("ZADD", "queue", "2000000", "waiter#1");
			assertThat(release(master, "grants:", "lock", "fence", "queue", "holder#1")).isEqualTo(1L);
			assertThat(master.cli("EXISTS", "lock")).as("no owner has the lock").isEqualTo(0L);
			Awaitility.await().until(() -> messages.contains("waiter#1"));
		}
	}

	/**
	 * With static nodes, waiters must listen to the node that is the primary.
	 */
	@Test
	@Tag("full")
	void deadReplicaDoesNotStopInstancesFromListeningToTheMaster() throws Exception {
		try (ReplicatedRedis redis = ReplicatedRedis.start(); TestStores stores = new TestStores()) {
			RedisLockTemplate template = new RedisLockTemplate(stores.store(TestStores.masterReplica(redis)),
					LockSettings.defaults());
			template.start();
			try {
				LockSpec spec = LockSpec.of("k").withWaitTime(Duration.ofSeconds(20)).withTtl(Duration.ofSeconds(60));
				redis.replica().kill();
				redis.master().cli("SET", "lock:{k}", "another#1", "PX", "60000");
				CompletableFuture<LockLease> waiter = template.acquireAsync(spec);
				Awaitility.await().until(() -> Long.valueOf(1).equals(redis.master().cli("ZCARD", "lock:{k}:queue")));
				Awaitility.await()
					.untilAsserted(() -> assertThat((List<?>) redis.master().cli("PUBSUB", "CHANNELS", "lock:grants:*"))
						.hasSize(1));
				assertThat(release(redis.master(), "lock:grants:", "lock:{k}", "lock:{k}:fence", "lock:{k}:queue",
						"another#1"))
					.asInstanceOf(InstanceOfAssertFactories.LONG)
					.as("time in milliseconds for which the lock is kept for the waiter")
					.isGreaterThan(1L);
				waiter.get(15, TimeUnit.SECONDS).close();
			}
			finally {
				template.stop();
			}
		}
	}

	private static Object release(RedisServerProcess server, String channels, String lock, String counterKey,
			String queue, String owner) {
		LuaScript release = LockScripts.of(channels, Duration.ofMinutes(1), 64).run();
		Object reply = server.cli("EVAL", new String(release.source(), StandardCharsets.UTF_8), "3", lock, counterKey,
				queue, "release", owner, "0");
		return (reply instanceof List<?> replies) ? replies.get(0) : reply;
	}

}
