package io.distributedlock.redis.replica;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockNotReplicatedException;
import io.distributedlock.redis.DocumentedUser;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.TestStores;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisSentinelProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests on real servers for what happens if {@code wait-for-replicas} is not set.
 * {@code DelayBudgetTests} and {@code ReplicationProbeTests} have the rules in simulated
 * time, and {@link FailoverWithReplicasIntegrationTests} the failovers.
 */
@Timeout(120)
@ExtendWith(OutputCaptureExtension.class)
class DefaultReplicasIntegrationTests {

	private static final String UNCONFIRMED = "A failover can lose locks";

	private static final String LEFT_OUT = "A Redis replica has delayed locks";

	private final AtomicInteger keys = new AtomicInteger();

	private final List<RedisLockStore> started = new ArrayList<>();

	@AutoClose
	private final TestStores stores = new TestStores();

	@AutoClose
	private ReplicatedRedis redis;

	@AfterEach
	void stopStores() {
		this.started.forEach(RedisLockStore::stop);
	}

	@Test
	void replicaHasTheLockWhenItsCallerEnters() {
		RedisServerProcess primary = startPrimary();
		RedisLockStore store = start(primary);
		primary.resetStats();
		String key = acquire(store);
		assertThat(this.redis.replica().cli("GET", "lock:{" + key + "}")).isNotNull();
		assertThat(primary.commandCalls()).containsKey("wait");
	}

	@Test
	void withoutAReplicaLocksSendTheSameCommandsAsWithFalse() {
		try (RedisServerProcess alone = RedisServerProcess.start()) {
			RedisLockStore byDefault = start(alone);
			RedisLockStore switchedOff = start(switchedOff(alone));
			assertThat(commandsOfALock(byDefault, alone)).isEqualTo(commandsOfALock(switchedOff, alone));
		}
	}

	@Test
	void ownerThatGivesUpBeforeTheConfirmationCausesNoFailure() {
		RedisLockStore store = start(startPrimary());
		for (int i = 0; i < 50; i++) {
			LeaseRequest request = request();
			CompletionStage<AcquireReply> reply = store.acquire(request, false);
			store.release(request);
			assertThat(reply.toCompletableFuture().join()).isInstanceOf(Granted.class);
		}
	}

	@Test
	void falseNeitherWaitsNorAsks() {
		RedisServerProcess primary = startPrimary();
		primary.resetStats();
		acquire(start(switchedOff(primary)));
		assertThat(primary.commandCalls()).doesNotContainKeys("wait", "info");
	}

	@Test
	void userWithoutWaitAndInfoGetsLocksWithoutAWarning(CapturedOutput output) {
		RedisServerProcess primary = startPrimary();
		DocumentedUser.create(primary, "-wait", "-info");
		acquire(start(DocumentedUser.store(primary)));
		assertThat(output).doesNotContain(UNCONFIRMED);
	}

	@Test
	@Tag("full")
	void userWithoutWaitGetsLocksAndAWarningWhoseAdviceHelps(CapturedOutput output) {
		RedisServerProcess primary = startPrimary();
		DocumentedUser.create(primary, "-wait");
		RedisLockStore store = start(DocumentedUser.store(primary));
		acquire(store);
		assertThat(output).containsOnlyOnce(UNCONFIRMED).contains("Grant the Redis user '+wait +info'.");
		assertThat(store.isUnreplicated()).isTrue();
		primary.cli("ACL", "SETUSER", DocumentedUser.NAME, "+wait", "+info");
		Patience.await().until(() -> commandsOfALock(store, primary).contains("wait"));
		Patience.await().until(() -> !store.isUnreplicated());
		assertThat(isFreeAfterAFailover(acquire(store))).isFalse();
	}

	@Test
	@Tag("full")
	void falseEndsTheWarningButAFailoverStillLosesLocks(CapturedOutput output) {
		RedisServerProcess primary = startPrimary();
		DocumentedUser.create(primary, "-wait");
		acquire(start(DocumentedUser.store(primary)));
		assertThat(output).contains(
				"Setting 'distributed-lock.redis.wait-for-replicas' to false ends this warning, but not the risk.");

		RedisLockStore store = DocumentedUser.store(primary);
		store.setWaitForReplicas(false);
		start(store);
		this.redis.replica().cli("REPLICAOF", "NO", "ONE");
		assertThat(isFreeAfterAFailover(acquire(store))).isTrue();
		assertThat(output).containsOnlyOnce(UNCONFIRMED);
	}

	@Test
	void permissionThatIsWithdrawnFailsNoLock(CapturedOutput output) {
		RedisServerProcess primary = startPrimary();
		DocumentedUser.create(primary);
		RedisLockStore store = start(DocumentedUser.store(primary));
		primary.cli("ACL", "SETUSER", DocumentedUser.NAME, "-wait");
		acquire(store);
		assertThat(output).containsOnlyOnce(UNCONFIRMED);
	}

	@ParameterizedTest
	@ValueSource(strings = { "WAIT", "INFO" })
	void proxyThatHangsUpOnACommandFailsNoLock(String command) {
		try (FaultProxy proxy = new FaultProxy(startPrimary())) {
			proxy.cutWhen((request) -> request.startsWith(command));
			acquire(start(proxy));
		}
	}

	@Test
	void unusableReplyToInfoFailsNoLock() {
		RedisServerProcess primary = startPrimary();
		try (FaultProxy proxy = new FaultProxy(primary)) {
			RedisLockStore store = start(proxy);
			AtomicInteger failed = new AtomicInteger();
			proxy.failReplyWhen((request) -> request.startsWith("INFO") && failed.incrementAndGet() > 0,
					"ERR try again");
			Patience.await().until(() -> {
				assertThat(commandsOfALock(store, primary)).contains("wait");
				return failed.get() > 2;
			});
		}
	}

	@Test
	@Tag("full")
	void locksGoOnWithoutAHungReplicaUntilItIsBack(CapturedOutput output) {
		try (FaultProxy network = new FaultProxy(startPrimary())) {
			RedisLockStore store = start(network);
			this.redis.replica().pause();
			long start = System.nanoTime();
			acquire(store);
			assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(1400));
			assertThat(output).containsOnlyOnce(LEFT_OUT);
			assertThat(store.isUnreplicated()).isTrue();
			List<String> requests = new CopyOnWriteArrayList<>();
			network.dropRequestWhen((request) -> !requests.add(request));
			acquire(store);
			assertThat(requests).contains("WAIT 0 500");
			this.redis.replica().resume();
			Patience.await().untilAsserted(() -> {
				acquire(store);
				assertThat(requests).contains("WAIT 1 500");
			});
			assertThat(store.isUnreplicated()).isFalse();
		}
	}

	@Test
	@Tag("full")
	@Tag("nightly")
	void trueAsTheWarningAdvisesStopsLocksWhileAReplicaHangsAndLosesNoneInAFailover(CapturedOutput output) {
		RedisServerProcess primary = startPrimary();
		RedisLockStore byDefault = start(primary);
		RedisLockStore strict = this.stores.store(TestStores.standalone(primary),
				new RequiredReplicas(0, Duration.ofSeconds(2)));
		strict.setWaitForReplicas(true);
		start(strict);
		this.redis.replica().pause();
		acquire(byDefault);
		assertThat(output).contains("With 'distributed-lock.redis.wait-for-replicas' set to true, they wait for it, "
				+ "but all of them stop while it hangs. See docs/reference/reliability.md#stricter-settings.");

		assertThat(catchThrowable(() -> acquire(strict))).hasCauseInstanceOf(LockNotReplicatedException.class);

		this.redis.replica().resume();
		ReplicatedRedis.awaitConfirmations(primary, 1);
		String key = acquire(strict);
		assertThat(isFreeAfterAFailover(key)).isFalse();
	}

	@Test
	@Tag("full")
	void shortTimeoutOfTheApplicationDoesNotCutOffTheWaitForAHungReplica(CapturedOutput output) {
		RedisLockStore store = start(this.stores.store(TestStores.standalone(startPrimary()),
				(client) -> client.commandTimeout(Duration.ofMillis(300))));
		this.redis.replica().pause();
		acquire(store);
		assertThat(output).contains(LEFT_OUT);
	}

	@Test
	@Tag("full")
	@Tag("timed")
	void shortLeaseIsNotUsedUpByAHungReplica() {
		RedisLockStore store = start(startPrimary());
		this.redis.replica().pause();
		assertThat(store.acquire(request().withTtl(Duration.ofSeconds(1)), false)).succeedsWithin(Duration.ofSeconds(1))
			.isInstanceOf(Granted.class);
	}

	@Test
	@Tag("full")
	@Tag("timed")
	void waitForAHungReplicaDoesNotProlongAShortLeaseThatHasBegun(CapturedOutput output) {
		RedisServerProcess primary = startPrimary();
		RedisLockStore store = start(primary);
		this.redis.replica().pause();
		// The caller enters after 700 ms, and the store asks again after a second
		LeaseRequest request = request().withTtl(Duration.ofMillis(1400));
		store.acquire(request, false).toCompletableFuture().join();
		String lock = "lock:{" + request.key() + "}";
		primary.cli("PEXPIRE", lock, "600");
		Patience.await().until(() -> output.getAll().contains(LEFT_OUT));
		assertThat((Long) primary.cli("PTTL", lock)).isLessThan(300);
	}

	@Test
	@Tag("full")
	void locksAreRefusedWhileASentinelWaitsForThePromotion() {
		String name = RedisSentinelProcess.MASTER_NAME;
		try (RedisSentinelProcess servers = RedisSentinelProcess.start(1)) {
			RedisServerProcess sentinel = servers.sentinels().get(0);
			sentinel.cli("SENTINEL", "SET", name, "failover-timeout", "100000", "down-after-milliseconds", "100000");
			ReplicatedRedis.awaitConfirmations(servers.master(), 1);
			RedisLockStore store = start(this.stores.store(TestStores.sentinel(servers)));
			// The Sentinel cannot promote the replica, so its failover goes on
			servers.replica().cli("ACL", "SETUSER", "default", "-slaveof", "-replicaof");
			Patience.await().ignoreExceptions().until(() -> "OK".equals(sentinel.cli("SENTINEL", "FAILOVER", name)));
			Patience.await()
				.until(() -> String.valueOf(sentinel.cli("SENTINEL", "MASTER", name)).contains("wait_promotion"));
			servers.replica().kill();
			assertThat(catchThrowable(() -> acquire(store))).cause()
				.isInstanceOf(LockNotReplicatedException.class)
				.hasMessageContainingAll("0 of 1 replica(s)", "the primary is being replaced");
			sentinel.cli("SENTINEL", "RESET", name);
			Patience.await().until(() -> catchThrowable(() -> acquire(store)) == null);
		}
	}

	/**
	 * Return the names of the commands that a lock causes, except for those of polls.
	 */
	private List<String> commandsOfALock(RedisLockStore store, RedisServerProcess server) {
		server.resetStats();
		acquire(store);
		return server.commandCalls().keySet().stream().filter((name) -> !name.equals("info")).sorted().toList();
	}

	/**
	 * Promote the replica, and return whether another owner gets a lock there.
	 */
	private boolean isFreeAfterAFailover(String key) {
		this.redis.replica().cli("REPLICAOF", "NO", "ONE");
		LeaseRequest rival = new LeaseRequest(key, "a@host/1:random#rival", Duration.ofHours(1));
		return start(switchedOff(this.redis.replica())).acquire(rival, false)
			.toCompletableFuture()
			.join() instanceof Granted;
	}

	private RedisServerProcess startPrimary() {
		this.redis = ReplicatedRedis.start();
		ReplicatedRedis.awaitConfirmations(this.redis.master(), 1);
		return this.redis.master();
	}

	private RedisLockStore switchedOff(RedisEndpoint server) {
		RedisLockStore store = this.stores.store(TestStores.standalone(server));
		store.setWaitForReplicas(false);
		return store;
	}

	private RedisLockStore start(RedisEndpoint server) {
		return start(this.stores.store(TestStores.standalone(server)));
	}

	private RedisLockStore start(RedisLockStore store) {
		this.started.add(store);
		store.start("a@host/1:random", new PatientListener()).toCompletableFuture().join();
		return store;
	}

	/**
	 * Acquire a new lock, and return its key.
	 */
	private String acquire(RedisLockStore store) {
		LeaseRequest request = request();
		assertThat(store.acquire(request, false).toCompletableFuture().join()).isInstanceOf(Granted.class);
		return request.key();
	}

	private LeaseRequest request() {
		int number = this.keys.incrementAndGet();
		return new LeaseRequest("key-" + number, "a@host/1:random#" + number, Duration.ofHours(1));
	}

}
