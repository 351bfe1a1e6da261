package io.distributedlock.redis.replica;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.redis.DocumentedUser;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.RedisLockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.store.StoreListener;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.MovableAddress;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.lettuce.core.ReadFrom;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.RedisStandaloneConfiguration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for an application that has one address, which does not always lead to the
 * primary.
 */
@Timeout(120)
class OneAddressIntegrationTests {

	private static final LeaseRequest REQUEST = new LeaseRequest("k", "here#1", Duration.ofMinutes(5));

	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	private final TestStores stores = new TestStores();

	@AfterEach
	void stop() {
		this.cleanup.forEach(Runnable::run);
		this.stores.close();
	}

	@Test
	@Tag("full")
	void subscriptionFollowsTheCommandsAlthoughTheFormerPrimaryPassesMessagesOn() {
		ReplicatedRedis redis = replicated();
		MovableAddress address = new MovableAddress(redis.master());
		LockStore store = start(this.stores.store(TestStores.standalone(proxy(address))));
		awaitSubscription(store, redis.master());
		promote(redis.replica(), redis.master());
		address.moveTo(redis.replica());
		redis.master().cli("CLIENT", "KILL", "TYPE", "normal");
		await().until(() -> isSubscribed(redis.replica()) && !isSubscribed(redis.master()));
	}

	@Test
	@Tag("full")
	void connectionThatWaitsForReplicasFollowsTheCommands() {
		RedisServerProcess retired = replicated().master();
		MovableAddress address = new MovableAddress(retired);
		LockStore store = start(
				new RedisLockStore(this.stores.settings(TestStores.standalone(proxy(address)), (client) -> {
				}), "lock:", Duration.ofMinutes(1), new RequiredReplicas(1, Duration.ofSeconds(20))));
		ReplicatedRedis next = replicated();
		address.moveTo(next.master());
		clients(retired).stream()
			.filter((client) -> client.contains(" cmd=del "))
			.forEach((client) -> retired.cli("CLIENT", "KILL", "ID", client.replaceAll("id=(\\d+) .*", "$1")));
		awaitGrant(store, next.master());
	}

	@Test
	void applicationThatReadsFromAReplicaLocksAndListensOnItsPrimary() {
		ReplicatedRedis redis = replicated();
		LockStore store = readingFromReplicas(TestStores.standalone(redis.replica()));
		assertThat(store.acquire(REQUEST, false).toCompletableFuture().join()).isInstanceOf(AcquireReply.Granted.class);
		assertThat(redis.master().cli("GET", "lock:{k}")).isEqualTo(REQUEST.owner());
		awaitSubscription(store, redis.master());
		assertThat(isSubscribed(redis.replica())).isFalse();

		redis.master().kill();
		redis.replica().cli("REPLICAOF", "NO", "ONE");
		awaitGrant(store, redis.replica());
		awaitSubscription(store, redis.replica());
	}

	@Test
	@Tag("full")
	void primaryIsFoundAgainWhileTheConfiguredReplicaIsDown() {
		ReplicatedRedis redis = replicated();
		LockStore store = readingFromReplicas(TestStores.standalone(redis.replica()));
		redis.replica().kill();
		redis.master().kill();
		await().untilAsserted(
				() -> assertThatException().isThrownBy(() -> store.acquire(REQUEST, false).toCompletableFuture().join())
					.withMessageContaining("Not connected to Redis"));
		redis.master().restart();
		awaitGrant(store, redis.master());
	}

	@Test
	@Tag("full")
	void holderThatReadsFromUpstreamRenewsAfterItsAddressHasLedToAReplica() {
		ReplicatedRedis redis = replicated();
		MovableAddress address = new MovableAddress(redis.master());
		FaultProxy balancer = proxy(address);
		LockStore store = start(
				this.stores.store(TestStores.standalone(balancer), (client) -> client.readFrom(ReadFrom.UPSTREAM)));
		awaitGrant(store, redis.master());
		await().until(() -> redis.replica().cli("GET", "lock:{k}") != null);
		address.moveTo(redis.replica());
		balancer.reset();
		List<LeaseRequest> longer = List.of(new LeaseRequest("k", REQUEST.owner(), Duration.ofHours(1)));
		await().ignoreExceptions()
			.until(() -> store.renew(longer).toCompletableFuture().join().contains(RenewReply.RENEWED));
		assertThat((Long) redis.master().cli("PTTL", "lock:{k}")).isGreaterThan(REQUEST.ttl().toMillis());
	}

	@Test
	void documentedUserNeedsNoPermissionToLookForThePrimary() {
		RedisServerProcess redis = server();
		DocumentedUser.create(redis);
		RedisStandaloneConfiguration configuration = TestStores.standalone(redis);
		configuration.setUsername("locks");
		configuration.setPassword("secret");
		awaitGrant(readingFromReplicas(configuration), redis);
	}

	@Test
	void replicaIsNotLeftUnlessTheApplicationDoesSo() {
		RedisServerProcess replica = server();
		replica.cli("REPLICAOF", replica.host(), Integer.toString(server().port()));
		LockStore store = start(this.stores.store(TestStores.standalone(replica)), false);
		await().untilAsserted(
				() -> assertThatException().isThrownBy(() -> store.acquire(REQUEST, false).toCompletableFuture().join())
					.withMessageContainingAll("READONLY", "read only replica. A failover may be under way. If",
							"name the primary", "'spring.data.redis.lettuce.read-from=upstream'"));
	}

	@Test
	@Tag("full")
	void errorForANodeOfAClusterNamesTheProperty() {
		RedisClusterProcess cluster = RedisClusterProcess.start();
		this.cleanup.push(cluster::close);
		RedisServerProcess owner = cluster.masterOf("{k}");
		RedisServerProcess other = cluster.nodes()
			.stream()
			.filter((node) -> !node.equals(owner))
			.findFirst()
			.orElseThrow();
		RedisLockTemplate locks = new RedisLockTemplate(this.stores.store(TestStores.standalone(other)),
				LockSettings.defaults());
		locks.start();
		this.cleanup.push(locks::stop);
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> locks.acquire(LockSpec.of("k").withWaitTime(Duration.ZERO)))
			.withMessageContaining("'spring.data.redis.cluster.nodes'");
	}

	private LockStore readingFromReplicas(RedisStandaloneConfiguration redis) {
		return start(this.stores.store(redis, (client) -> client.readFrom(ReadFrom.REPLICA_PREFERRED)));
	}

	private LockStore start(LockStore store) {
		return start(store, true);
	}

	private LockStore start(LockStore store, boolean works) {
		this.cleanup.push(store::stop);
		StoreListener listener = mock(StoreListener.class);
		given(listener.responseTimeout()).willReturn(Duration.ofSeconds(30));
		assertThat(store.start("here", listener)
			.handle((ignored, failure) -> failure == null)
			.toCompletableFuture()
			.join()).as("self-test has passed").isEqualTo(works);
		return store;
	}

	private RedisServerProcess server() {
		RedisServerProcess redis = RedisServerProcess.start();
		this.cleanup.push(redis::close);
		return redis;
	}

	private ReplicatedRedis replicated() {
		ReplicatedRedis redis = ReplicatedRedis.start();
		this.cleanup.push(redis::close);
		return redis;
	}

	private FaultProxy proxy(RedisEndpoint target) {
		FaultProxy proxy = new FaultProxy(target);
		this.cleanup.push(proxy::close);
		return proxy;
	}

	private static void promote(RedisServerProcess replica, RedisServerProcess primary) {
		replica.cli("REPLICAOF", "NO", "ONE");
		primary.cli("REPLICAOF", replica.host(), Integer.toString(replica.port()));
	}

	private static List<String> clients(RedisServerProcess server) {
		return String.valueOf(server.cli("CLIENT", "LIST")).lines().toList();
	}

	private static void awaitGrant(LockStore store, RedisServerProcess server) {
		await().ignoreExceptions()
			.until(() -> store.acquire(REQUEST, false).toCompletableFuture().join() instanceof AcquireReply.Granted);
		assertThat(server.cli("GET", "lock:{k}")).isEqualTo(REQUEST.owner());
	}

	private static void awaitSubscription(LockStore store, RedisServerProcess server) {
		await().until(() -> {
			store.listen();
			return isSubscribed(server);
		});
	}

	private static boolean isSubscribed(RedisServerProcess server) {
		return !List.of().equals(server.cli("PUBSUB", "CHANNELS", "lock:grants:*"));
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(20)).atMost(Duration.ofSeconds(30));
	}

}
