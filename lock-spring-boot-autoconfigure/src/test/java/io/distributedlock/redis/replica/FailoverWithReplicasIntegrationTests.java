package io.distributedlock.redis.replica;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.ReleaseMode;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.RedisLockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.MovableAddress;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisSentinelProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.lettuce.core.cluster.SlotHash;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.data.redis.connection.RedisConfiguration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * By default and with {@code wait-for-replicas=true}, the new primary has every lock that
 * was granted during a failover, and every caller gets its lock.
 */
@Timeout(120)
@Tag("full")
@Tag("timed")
class FailoverWithReplicasIntegrationTests {

	private static final int SLOTS_EACH = SlotHash.SLOT_COUNT / 3;

	private final Map<String, CompletableFuture<LockLease>> calls = new LinkedHashMap<>();

	@AutoClose
	private final TestStores stores = new TestStores();

	@AutoClose("stop")
	private RedisLockTemplate locks;

	@ParameterizedTest(name = "strict: {0}")
	@ValueSource(booleans = { false, true })
	void plannedFailoverWithSentinel(boolean strict) {
		try (RedisSentinelProcess redis = RedisSentinelProcess.start(1)) {
			start(TestStores.sentinel(redis), redis.master(), strict);
			Patience.await()
				.ignoreExceptions()
				.until(() -> "OK"
					.equals(redis.sentinels().get(0).cli("SENTINEL", "FAILOVER", RedisSentinelProcess.MASTER_NAME)));
			assertThatLocksMoveTo(redis.replica());
		}
	}

	@ParameterizedTest(name = "strict: {0}")
	@ValueSource(booleans = { false, true })
	void crashOfAPrimaryWhoseReplicaLagsWithSentinel(boolean strict) {
		try (RedisSentinelProcess redis = RedisSentinelProcess.start(1)) {
			start(TestStores.sentinel(redis), redis.master(), strict);
			crashAheadOfItsReplica(redis.master(), redis.replica());
			assertThatLocksMoveTo(redis.replica());
		}
	}

	@ParameterizedTest(name = "strict: {0}")
	@ValueSource(booleans = { false, true })
	void crashOfAPrimaryWhoseReplicaLagsInACluster(boolean strict) {
		try (RedisClusterProcess redis = RedisClusterProcess.startReplicated()) {
			RedisServerProcess primary = redis.masterOf("{k}");
			RedisServerProcess replica = redis.replicas().get(redis.masters().indexOf(primary));
			start(TestStores.cluster(redis), primary, strict);
			crashAheadOfItsReplica(primary, replica);
			assertThatLocksMoveTo(replica);
		}
	}

	@Test
	void plannedFailoverBehindOneAddress() {
		try (ReplicatedRedis redis = ReplicatedRedis.start()) {
			MovableAddress address = new MovableAddress(redis.master());
			try (FaultProxy network = new FaultProxy(address)) {
				start(TestStores.standalone(network), redis.master(), false);
				redis.replica().cli("REPLICAOF", "NO", "ONE");
				callUntil(() -> this.calls.size() > 20);
				address.moveTo(redis.replica());
				network.reset();
				assertThatLocksMoveTo(redis.replica());
			}
		}
	}

	private void start(RedisConfiguration redis, RedisServerProcess primary, boolean strict) {
		ReplicatedRedis.awaitConfirmations(primary, 1);
		RedisLockStore store = this.stores.store(redis);
		if (strict) {
			store.setWaitForReplicas(true);
		}
		this.locks = new RedisLockTemplate(store, new LockSettings("a", Duration.ofMinutes(5), Duration.ofSeconds(30),
				true, null, ReleaseMode.SYNC, Duration.ofSeconds(2), Duration.ofSeconds(1), 32, null, true, null));
		this.locks.start();
		call().join();
	}

	private void crashAheadOfItsReplica(RedisServerProcess primary, RedisServerProcess replica) {
		replica.cli("CONFIG", "SET", "masterauth", "wrong");
		primary.cli("CLIENT", "KILL", "TYPE", "replica");
		callUntil(() -> this.calls.size() > 20);
		primary.kill();
	}

	private void assertThatLocksMoveTo(RedisServerProcess successor) {
		// Only a server that runs the scripts itself has this command in its statistics
		callUntil(() -> successor.commandCalls().containsKey("evalsha"));
		assertThat(this.calls).allSatisfy((key, call) -> {
			assertThat(call).succeedsWithin(Duration.ofSeconds(40));
			assertThat(successor.cli("GET", "lock:{" + key + "}")).as("lock %s on the new primary", key).isNotNull();
		});
		this.calls.values().forEach((call) -> call.join().close());
	}

	private void callUntil(Callable<Boolean> condition) {
		// A Sentinel disconnects the clients of the server that it promotes
		Patience.await().ignoreException(UncheckedIOException.class).pollInterval(Duration.ofMillis(25)).until(() -> {
			call();
			return condition.call();
		});
	}

	/**
	 * Ask for a new lock. In a Cluster, it is on the primary that fails.
	 */
	private CompletableFuture<LockLease> call() {
		int number = this.calls.size() * 100;
		while (SlotHash.getSlot("k" + number) / SLOTS_EACH != SlotHash.getSlot("k") / SLOTS_EACH) {
			number++;
		}
		return this.calls.computeIfAbsent("k" + number, (key) -> this.locks.acquireAsync(LockSpec.of(key)));
	}

}
