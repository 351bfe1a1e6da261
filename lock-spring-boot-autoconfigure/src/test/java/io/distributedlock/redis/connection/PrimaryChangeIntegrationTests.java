package io.distributedlock.redis.connection;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.engine.ReleaseMode;
import io.distributedlock.redis.TestStores;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisSentinelProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.lettuce.core.internal.HostAndPort;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.MappingSocketAddressResolver;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Locks and their subscription follow a promotion, however the old primary goes away. The
 * response timeout is so long that no time limit of a connection ends within a test.
 */
@Timeout(120)
@Tag("full")
@Tag("internals")
class PrimaryChangeIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(20);

	private static final LockSpec SPEC = LockSpec.of("k").withTtl(Duration.ofMinutes(5)).withWaitTime(PATIENCE);

	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	@AfterEach
	void stop() {
		this.cleanup.forEach(Runnable::run);
	}

	@Test
	void locksLeaveAPrimaryThatTheSentinelsHaveReplacedWhileItIsWritable() {
		RedisSentinelProcess redis = RedisSentinelProcess.start(1);
		this.cleanup.push(redis::close);
		// So that the Sentinel can neither demote it nor close its connections
		redis.master().cli("ACL", "SETUSER", "default", "-slaveof", "-replicaof");
		LockTemplate locks = start(TestStores.sentinel(redis), proxy(redis.master()), redis.master());
		LockLease held = replicatedLock(locks, redis.master(), redis.replica());
		await().ignoreExceptions()
			.until(() -> "OK"
				.equals(redis.sentinels().get(0).cli("SENTINEL", "FAILOVER", RedisSentinelProcess.MASTER_NAME)));
		assertFollowed(locks, held, redis.replica());
		assertThat(redis.master().info("replication")).containsEntry("role", "master");
	}

	@Test
	void locksFollowTheSentinelsWhenThePrimaryVanishesAndASentinelIsSilent() {
		RedisSentinelProcess redis = RedisSentinelProcess.start(1);
		this.cleanup.push(redis::close);
		FaultProxy silent = proxy(redis.sentinels().get(0));
		silent.vanish();
		FaultProxy network = proxy(redis.master());
		LockTemplate locks = start(new RedisSentinelConfiguration().master(RedisSentinelProcess.MASTER_NAME)
			.sentinel(silent.host(), silent.port())
			.sentinel(silent.host(), redis.sentinels().get(0).port()), network, redis.master());
		LockLease held = replicatedLock(locks, redis.master(), redis.replica());
		network.vanish();
		redis.master().kill();
		assertFollowed(locks, held, redis.replica());
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void locksFindThePromotedOneAmongStaticNodes(boolean vanishes) {
		ReplicatedRedis redis = ReplicatedRedis.start();
		this.cleanup.push(redis::close);
		FaultProxy network = proxy(redis.master());
		LockTemplate locks = start(TestStores.masterReplica(redis), network, redis.master());
		LockLease held = replicatedLock(locks, redis.master(), redis.replica());
		if (vanishes) {
			network.vanish();
		}
		redis.master().kill();
		redis.replica().cli("REPLICAOF", "NO", "ONE");
		assertFollowed(locks, held, redis.replica());
	}

	@Test
	void subscriptionLeavesAPrimaryThatVanishesBeforeItHasReplied() {
		ReplicatedRedis redis = ReplicatedRedis.start();
		this.cleanup.push(redis::close);
		FaultProxy network = proxy(redis.master());
		CountDownLatch subscribing = new CountDownLatch(1);
		network.dropRequestWhen((request) -> {
			if (request.startsWith("SUBSCRIBE")) {
				subscribing.countDown();
				return true;
			}
			return false;
		});
		LockTemplate locks = start(TestStores.masterReplica(redis), network, redis.master());
		LockLease held = locks.acquire(SPEC);
		await().until(() -> subscribing.getCount() == 0 && redis.replica().cli("GET", "lock:{k}") != null);
		network.vanish();
		redis.master().kill();
		redis.replica().cli("REPLICAOF", "NO", "ONE");
		assertFollowed(locks, held, redis.replica());
	}

	@Test
	void locksStayWithTheNewPrimaryWhenOneAddressLeadsToAStaleSentinel() {
		RedisSentinelProcess redis = RedisSentinelProcess.start(1);
		this.cleanup.push(redis::close);
		// It stays at the first epoch, and names a primary that accepts writes
		RedisSentinelProcess stale = RedisSentinelProcess.start(1);
		this.cleanup.push(stale::close);
		RedisServerProcess sentinel = redis.sentinels().get(0);
		AtomicInteger connections = new AtomicInteger();
		ClientResources balancer = ClientResources.builder()
			.socketAddressResolver(MappingSocketAddressResolver.create(
					(HostAndPort server) -> (server.getPort() == sentinel.port() && connections.incrementAndGet() == 2)
							? HostAndPort.of(sentinel.host(), stale.sentinels().get(0).port()) : server))
			.build();
		LockTemplate locks = start(TestStores.sentinel(redis), balancer);
		LockLease held = replicatedLock(locks, redis.master(), redis.replica());
		await().ignoreExceptions()
			.until(() -> "OK".equals(sentinel.cli("SENTINEL", "FAILOVER", RedisSentinelProcess.MASTER_NAME)));
		await().until(() -> connections.get() > 2);
		assertFollowed(locks, held, redis.replica());
		assertThat(stale.master().commandCalls()).doesNotContainKeys("hello", "eval", "evalsha");
	}

	@Test
	void releaseThatOnlyTheOldPrimaryHasSeenIsRepeatedOnTheNewOne() {
		ReplicatedRedis redis = ReplicatedRedis.start();
		this.cleanup.push(redis::close);
		LockTemplate locks = start(TestStores.masterReplica(redis), proxy(redis.master()), redis.master());
		LockLease kept = locks.acquire(LockSpec.of("kept").withTtl(Duration.ofMinutes(5)));
		LockLease released = replicatedLock(locks, redis.master(), redis.replica());
		redis.replica().cli("REPLICAOF", "NO", "ONE");
		assertThat(released.release()).isEqualTo(ReleaseOutcome.RELEASED);
		assertThat(redis.replica().cli("GET", "lock:{k}")).isNotNull();
		redis.master().kill();
		await().until(() -> redis.replica().cli("GET", "lock:{k}") == null);
		assertThat(kept.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void locksFollowTheClusterWhenAMasterVanishes() {
		RedisClusterProcess redis = RedisClusterProcess.startReplicated();
		this.cleanup.push(redis::close);
		RedisServerProcess master = redis.masterOf("{k}");
		RedisServerProcess replica = redis.replicas().get(redis.masters().indexOf(master));
		String neighbor = IntStream.range(0, 100)
			.mapToObj((i) -> "n" + i)
			.filter((key) -> redis.masterOf(key).equals(master))
			.findFirst()
			.orElseThrow();
		FaultProxy network = proxy(master);
		LockTemplate locks = start(TestStores.cluster(redis), network, master);
		LockLease held = replicatedLock(locks, master, replica);
		network.vanish();
		master.kill();
		locks.acquire(LockSpec.of(neighbor).withWaitTime(PATIENCE)).close();
		assertFollowed(locks, held, replica);
	}

	@Test
	void sentinelsNeedOnlyOnePermissionAndThePrimaryGetsItsOwnUserAndDatabase() {
		RedisSentinelProcess redis = RedisSentinelProcess.start(1);
		this.cleanup.push(redis::close);
		redis.sentinels().get(0).cli("ACL", "SETUSER", "finder", "on", ">one", "+sentinel|get-master-addr-by-name");
		redis.master().cli("ACL", "SETUSER", "locks", "on", ">two", "~*", "&*", "+@all");
		RedisSentinelConfiguration configuration = TestStores.sentinel(redis);
		configuration.setSentinelUsername("finder");
		configuration.setSentinelPassword("one");
		configuration.setUsername("locks");
		configuration.setPassword("two");
		configuration.setDatabase(3);
		start(configuration, proxy(redis.master()), redis.master()).acquire(SPEC);
		assertThat(redis.master().cli("CLIENT", "LIST")).asString().containsPattern("db=3 .*user=locks");
		assertThat(redis.sentinels().get(0).cli("CLIENT", "LIST")).asString().contains("user=finder");
	}

	@Test
	void errorNamesAMasterThatTheSentinelsDoNotKnow() {
		RedisSentinelProcess redis = RedisSentinelProcess.start(1);
		this.cleanup.push(redis::close);
		LockTemplate locks = start(TestStores.sentinel(redis).master("typo"), proxy(redis.master()), redis.master());
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> locks.acquire(SPEC.withWaitTime(Duration.ZERO)))
			.withMessageContaining("knows no master 'typo'");
	}

	private FaultProxy proxy(RedisServerProcess server) {
		FaultProxy proxy = new FaultProxy(server);
		this.cleanup.push(proxy::close);
		return proxy;
	}

	private LockTemplate start(RedisConfiguration redis, FaultProxy network, RedisServerProcess primary) {
		return start(redis, TestStores.through(network, primary));
	}

	private LockTemplate start(RedisConfiguration redis, ClientResources resources) {
		this.cleanup.push(() -> resources.shutdown(0, 5, TimeUnit.SECONDS).awaitUninterruptibly());
		TestStores stores = new TestStores();
		this.cleanup.push(stores::close);
		LockTemplate locks = new LockTemplate(stores.store(redis, (client) -> client.clientResources(resources)),
				new LockSettings("test", PATIENCE, PATIENCE, true, null, ReleaseMode.SYNC, Duration.ofMinutes(2),
						Duration.ofSeconds(5), 32, null, true, null));
		locks.start();
		this.cleanup.push(locks::stop);
		return locks;
	}

	private static LockLease replicatedLock(LockTemplate locks, RedisServerProcess primary,
			RedisServerProcess replica) {
		LockLease held = locks.acquire(SPEC);
		await().until(() -> List.of("lock:{k}").equals(replica.cli("KEYS", "lock:{k}")) && isSubscribed(primary));
		return held;
	}

	private static void assertFollowed(LockTemplate locks, LockLease held, RedisServerProcess promoted) {
		// Sentinel closes the connections of a replica when it promotes it
		await().ignoreExceptionsInstanceOf(UncheckedIOException.class).until(() -> isSubscribed(promoted));
		assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
		assertThat(promoted.cli("GET", "lock:{k}")).isNull();
		try (LockLease next = locks.acquire(SPEC)) {
			assertThat(promoted.cli("GET", "lock:{k}")).isNotNull();
			assertThat(next.fencingToken()).isGreaterThan(held.fencingToken());
		}
	}

	private static boolean isSubscribed(RedisServerProcess server) {
		return !List.of().equals(server.cli("PUBSUB", "CHANNELS", "lock:grants:*"));
	}

	private static ConditionFactory await() {
		return Awaitility.await().atMost(PATIENCE);
	}

}
