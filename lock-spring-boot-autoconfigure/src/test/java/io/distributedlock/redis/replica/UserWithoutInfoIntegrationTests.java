package io.distributedlock.redis.replica;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.TestStores;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.MovableAddress;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisSentinelProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisPassword;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests on real servers for the usual Redis user {@code +@all -@dangerous}, who may call
 * {@code WAIT} but not {@code INFO}. {@link ReplicaCounterTests} has the rules in
 * simulated time.
 */
@Timeout(120)
class UserWithoutInfoIntegrationTests {

	private final AtomicInteger keys = new AtomicInteger();

	private final Deque<AutoCloseable> opened = new ArrayDeque<>();

	private final TestStores stores = open(new TestStores());

	@AfterEach
	void close() throws Exception {
		for (AutoCloseable each : this.opened) {
			each.close();
		}
	}

	@Test
	void lockWaitsForTheReplicaWithoutAskingForInfoAgain() {
		ReplicatedRedis redis = startReplicated();
		FaultProxy network = open(new FaultProxy(redis.master()));
		RedisLockStore store = start(TestStores.standalone(network));
		List<String> requests = record(network);
		Patience.await().untilAsserted(() -> {
			acquire(store);
			assertThat(requests).contains("WAIT 1 500");
		});
		assertThat(requests).noneMatch((request) -> request.startsWith("INFO"));
	}

	@Test
	void lockOnAServerWithoutReplicasNeedsNoConfirmation() {
		RedisServerProcess alone = open(RedisServerProcess.start());
		createUser(alone);
		FaultProxy network = open(new FaultProxy(alone));
		RedisLockStore store = start(TestStores.standalone(network));
		List<String> requests = record(network);
		acquire(store);
		assertThat(requests).filteredOn((request) -> !request.equals("WAIT 1 50")).hasSize(1);
	}

	@Test
	@Tag("full")
	void newSubscriptionDoesNotEndTheWaitForAHungReplica() {
		ReplicatedRedis redis = startReplicated();
		RedisLockStore store = start(TestStores.standalone(redis.master()));
		awaitConfirmation(store, redis.master());
		redis.replica().pause();
		store.listen();
		Patience.await().until(() -> String.valueOf(redis.master().cli("PUBSUB", "CHANNELS")).contains("lock:grants:"));
		assertLockWaits(store);
	}

	@Test
	@Tag("full")
	void locksDoNotWaitForTheReplicasOfTheFormerPrimaryOfAnAddress() {
		ReplicatedRedis redis = startReplicated();
		MovableAddress address = new MovableAddress(redis.master());
		FaultProxy network = open(new FaultProxy(address));
		RedisLockStore store = start(TestStores.standalone(network));
		awaitConfirmation(store, redis.master());
		redis.replica().cli("REPLICAOF", "NO", "ONE");
		address.moveTo(redis.replica());
		redis.master().kill();
		List<String> requests = record(network);
		Patience.await().until(() -> requests.contains("INFO replication"));
		Patience.await().ignoreExceptions().untilAsserted(() -> acquire(store));
		assertThat(requests).doesNotContain("WAIT 1 500");
	}

	@Test
	@Tag("full")
	void lockWaitsForTheReplicaWithSentinel() {
		RedisSentinelProcess redis = open(RedisSentinelProcess.start(1));
		ReplicatedRedis.awaitConfirmations(redis.master(), 1);
		createUser(redis.master());
		RedisLockStore store = start(TestStores.sentinel(redis));
		awaitConfirmation(store, redis.master());
		redis.replica().pause();
		assertLockWaits(store);
	}

	@Test
	@Tag("full")
	void lockWaitsForTheReplicaInACluster() {
		RedisClusterProcess redis = open(RedisClusterProcess.startReplicated());
		ReplicatedRedis.awaitConfirmations(redis.masterOf("k"), 1);
		redis.nodes().forEach(UserWithoutInfoIntegrationTests::createUser);
		RedisLockStore store = start(TestStores.cluster(redis));
		awaitConfirmation(store, redis.masterOf("k"));
		redis.replicas().forEach(RedisServerProcess::pause);
		assertLockWaits(store);
	}

	private void assertLockWaits(RedisLockStore store) {
		long start = System.nanoTime();
		acquire(store, "k");
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofSeconds(1));
	}

	/**
	 * Wait until the store has found the replica. On a busy machine, the first count can
	 * miss it.
	 */
	private void awaitConfirmation(RedisLockStore store, RedisServerProcess primary) {
		Patience.await().until(() -> {
			primary.resetStats();
			store.release(acquire(store, "k")).toCompletableFuture().join();
			// Only a confirmation sends a script with its source each time
			return primary.commandCalls().keySet().containsAll(List.of("eval", "wait"));
		});
	}

	private static List<String> record(FaultProxy network) {
		List<String> requests = new CopyOnWriteArrayList<>();
		network.dropRequestWhen((request) -> !requests.add(request));
		return requests;
	}

	private ReplicatedRedis startReplicated() {
		ReplicatedRedis redis = open(ReplicatedRedis.start());
		ReplicatedRedis.awaitConfirmations(redis.master(), 1);
		createUser(redis.master());
		createUser(redis.replica());
		return redis;
	}

	private static void createUser(RedisServerProcess server) {
		// Before Redis 7, CLUSTER as a whole is dangerous, and no client works without it
		server.cli("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-@dangerous", "+cluster");
	}

	private <C extends RedisConfiguration & RedisConfiguration.WithAuthentication> RedisLockStore start(C redis) {
		redis.setUsername("app");
		redis.setPassword(RedisPassword.of("secret"));
		RedisLockStore store = this.stores.store(redis);
		this.opened.push(store::stop);
		store.start("a@host/1:random", new PatientListener()).toCompletableFuture().join();
		return store;
	}

	private void acquire(RedisLockStore store) {
		acquire(store, "key-" + this.keys.incrementAndGet());
	}

	private LeaseRequest acquire(RedisLockStore store, String key) {
		LeaseRequest request = new LeaseRequest(key, "a@host/1:random#" + this.keys.incrementAndGet(),
				Duration.ofHours(1));
		assertThat(store.acquire(request, false).toCompletableFuture().join()).isInstanceOf(Granted.class);
		return request;
	}

	private <T extends AutoCloseable> T open(T resource) {
		this.opened.push(resource);
		return resource;
	}

}
