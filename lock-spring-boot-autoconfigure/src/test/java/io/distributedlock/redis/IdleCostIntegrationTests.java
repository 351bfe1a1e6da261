package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

import io.distributedlock.redis.redlock.NodeSettings;
import io.distributedlock.redis.redlock.RedlockLockStore;
import io.distributedlock.redis.redlock.RedlockSettings;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.StoreListener;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisSentinelProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisCredentialsProvider.ImmediateRedisCredentialsProvider;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;

/**
 * An instance that takes no locks stays within the budget that
 * {@code docs/contributing/protocol.md} states. Each test waits for a period within the
 * budget, as the pace needs time to settle, and a busy machine may break a connection.
 */
@Timeout(180)
@Tag("full")
class IdleCostIntegrationTests {

	private static final Duration PERIOD = Duration.ofSeconds(2);

	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	@AfterEach
	void stop() {
		this.cleanup.forEach(Runnable::run);
	}

	/**
	 * All topologies run side by side, as each needs some seconds.
	 */
	@Test
	void eachTopologyKeepsItsBudgetWhenHealthyAndWithANodeDown() {
		RedisServerProcess single = server();
		Instance standalone = start("one address", TestStores.standalone(single), List.of(single));
		RedisSentinelProcess sentinels = RedisSentinelProcess.start(2);
		this.cleanup.push(sentinels::close);
		Instance sentinel = start("Sentinel", TestStores.sentinel(sentinels), sentinels.sentinels());
		ReplicatedRedis replicated = ReplicatedRedis.start();
		this.cleanup.push(replicated::close);
		Instance nodes = start("static nodes", TestStores.masterReplica(replicated),
				List.of(replicated.master(), replicated.replica()));
		RedisClusterProcess shards = RedisClusterProcess.startReplicated();
		this.cleanup.push(shards::close);
		Instance cluster = start("Cluster", TestStores.cluster(shards), shards.nodes());
		Instance redlock = startRedlock();
		int credentials = sentinel.credentials().get();

		// Each primary gets an INFO a second, over a connection of its own
		awaitBudgets(new Budget(standalone, 1, 0), new Budget(sentinel, 2 * 10, 0), new Budget(nodes, 2 * 5 + 1, 0),
				new Budget(cluster, 3, 0), new Budget(redlock, 3 * 2, 0));
		RedisServerProcess replica = shards.replicas().get(0);
		List.of(single, sentinels.sentinels().get(0), replicated.replica(), replica, redlock.servers().get(0))
			.forEach(RedisServerProcess::kill);
		awaitBudgets(new Budget(standalone, 0, 3 * 2), new Budget(sentinel, 10, 1), new Budget(nodes, 5 + 1, 1),
				new Budget(cluster, 3 + 1, 0), new Budget(redlock, 2 * 2, 1));
		assertThat(sentinel.credentials()).as("calls of the application's factory").hasValue(credentials);

		replica.restart();
		await().until(() -> isSubscribed(replica));
	}

	private static void awaitBudgets(Budget... budgets) {
		await().untilAsserted(() -> {
			long start = System.nanoTime();
			List<Cost> before = Stream.of(budgets).map((budget) -> budget.instance().cost()).toList();
			Awaitility.await().pollDelay(PERIOD).until(() -> true);
			List<Cost> after = Stream.of(budgets).map((budget) -> budget.instance().cost()).toList();
			// A period may begin and end with an event
			double seconds = Math.floor((System.nanoTime() - start) / 1e9) + 1;
			for (int i = 0; i < budgets.length; i++) {
				long ownRequests = budgets[i].instance().servers().stream().filter(RedisServerProcess::isAlive).count();
				assertThat(after.get(i).commands() - before.get(i).commands() - ownRequests)
					.as("commands with %s", budgets[i].instance().name())
					.isLessThanOrEqualTo((long) (budgets[i].commands() * seconds));
				assertThat(after.get(i).connections() - before.get(i).connections())
					.as("attempts to connect with %s", budgets[i].instance().name())
					.isLessThanOrEqualTo((long) (budgets[i].connections() * seconds));
			}
		});
	}

	private Instance start(String name, RedisConfiguration redis, List<RedisServerProcess> servers) {
		AtomicInteger connections = new AtomicInteger();
		ClientResources resources = ClientResources.builder().nettyCustomizer(new NettyCustomizer() {
			@Override
			public void afterChannelInitialized(Channel channel) {
				connections.incrementAndGet();
			}
		}).build();
		this.cleanup.push(() -> resources.shutdown(0, 5, TimeUnit.SECONDS).awaitUninterruptibly());
		AtomicInteger credentials = new AtomicInteger();
		RedisCredentialsProviderFactory factory = new RedisCredentialsProviderFactory() {
			@Override
			public @Nullable RedisCredentialsProvider createCredentialsProvider(RedisConfiguration configuration) {
				credentials.incrementAndGet();
				return (ImmediateRedisCredentialsProvider) () -> RedisCredentials.just(null, (char[]) null);
			}
		};
		TestStores stores = new TestStores();
		this.cleanup.push(stores::close);
		listen(stores.store(redis,
				(client) -> client.clientResources(resources).redisCredentialsProviderFactory(factory)));
		return new Instance(name, servers, connections::get, credentials);
	}

	private Instance startRedlock() {
		List<RedisServerProcess> servers = List.of(server(), server(), server());
		List<FaultProxy> proxies = servers.stream().map(FaultProxy::new).toList();
		proxies.forEach((proxy) -> this.cleanup.push(proxy::close));
		listen(new RedlockLockStore(proxies.stream().map((node) -> NodeSettings.of(node.uri())).toList(),
				new RedlockSettings("lock:", null, Duration.ofSeconds(5), Duration.ofSeconds(30), false,
						Duration.ofSeconds(60), Duration.ofMillis(500))));
		return new Instance("Redlock", servers, () -> proxies.stream().mapToInt(FaultProxy::acceptedConnections).sum(),
				new AtomicInteger());
	}

	/**
	 * Start a store with all its connections, as after its first wait.
	 */
	private void listen(LockStore store) {
		this.cleanup.push(store::stop);
		AtomicBoolean subscribed = new AtomicBoolean();
		StoreListener listener = mock(StoreListener.class);
		given(listener.responseTimeout()).willReturn(Duration.ofSeconds(10));
		willAnswer((call) -> subscribed.getAndSet(true)).given(listener).checkAll();
		store.start("here", listener).toCompletableFuture().join();
		await().until(() -> {
			store.listen();
			return subscribed.get();
		});
	}

	private RedisServerProcess server() {
		RedisServerProcess redis = RedisServerProcess.start();
		this.cleanup.push(redis::close);
		return redis;
	}

	private static boolean isSubscribed(RedisServerProcess server) {
		return !List.of().equals(server.cli("PUBSUB", "CHANNELS", "lock:grants:*"));
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInSameThread().atMost(Duration.ofSeconds(60));
	}

	/**
	 * What an instance may cause in a second.
	 */
	private record Budget(Instance instance, int commands, int connections) {
	}

	private record Cost(long commands, long connections) {
	}

	private record Instance(String name, List<RedisServerProcess> servers, LongSupplier connections,
			AtomicInteger credentials) {

		/**
		 * Commands that the servers also send each other.
		 */
		private static final Set<String> FOREIGN = Set.of("ping", "publish", "replconf");

		Cost cost() {
			long commands = this.servers.stream()
				.filter(RedisServerProcess::isAlive)
				.flatMap((server) -> server.commandCalls().entrySet().stream())
				.filter((calls) -> !FOREIGN.contains(calls.getKey()))
				.mapToLong(Map.Entry::getValue)
				.sum();
			return new Cost(commands, this.connections.getAsLong());
		}

	}

}
