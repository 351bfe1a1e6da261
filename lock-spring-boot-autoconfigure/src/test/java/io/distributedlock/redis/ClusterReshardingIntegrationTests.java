package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.cluster.SlotHash;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for a slot that moves from one node of a Cluster to another while its locks are
 * used.
 */
@Timeout(90)
@Tag("full")
class ClusterReshardingIntegrationTests {

	private static final String LOCK = "lock:{k}";

	private static final LockSpec SPEC = LockSpec.of("k").withTtl(Duration.ofSeconds(3)).withWaitTime(Duration.ZERO);

	private static final LockSpec PATIENT = SPEC.withWaitTime(Duration.ofSeconds(20));

	private static RedisClusterProcess cluster;

	private static TestStores stores;

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private final RedisLockTemplate here = template();

	private final RedisLockTemplate there = template();

	private RedisServerProcess source;

	private RedisServerProcess target;

	@BeforeAll
	static void startCluster() {
		cluster = RedisClusterProcess.start();
		stores = new TestStores();
	}

	@AfterAll
	static void stopCluster() {
		stores.close();
		cluster.close();
	}

	@BeforeEach
	void start() {
		this.source = owner();
		this.target = cluster.masters().stream().filter((node) -> !node.equals(this.source)).findFirst().orElseThrow();
		this.here.start();
		this.there.start();
	}

	@AfterEach
	void stop() {
		this.here.stop();
		this.there.stop();
		this.threads.shutdownNow();
		cluster.nodes().forEach(RedisServerProcess::flushAll);
	}

	@Test
	void counterKeyThatIsAheadOfTheClockIsKeptUntilTheClockHasCaughtUp() {
		String counterKey = LOCK + ":fence";
		long tenHoursAhead = (System.currentTimeMillis() + Duration.ofHours(10).toMillis()) * 1000;
		this.source.cli("SET", counterKey, Long.toString(tenHoursAhead));
		begin();
		try (LockLease lease = this.here.acquire(PATIENT)) {
			assertThat(lease.fencingToken()).isGreaterThan(tenHoursAhead);
		}
		Object kept = this.source.cli("PTTL", counterKey);
		end();
		assertThat(Duration.ofMillis((Long) kept)).isGreaterThan(Duration.ofHours(9));
	}

	/**
	 * Move one lock that is held and has a waiter, and one that is free.
	 * @param moved which keys of the lock have moved before it is used again
	 */
	@ParameterizedTest
	@ValueSource(strings = { "", LOCK, LOCK + ":fence", LOCK + " " + LOCK + ":fence" })
	void locksCanBeUsedWhileTheirSlotMoves(String moved) throws Exception {
		LockLease held = this.here.acquire(PATIENT);
		begin();
		move(moved.isEmpty() ? List.of() : List.of(moved.split(" ")));
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.there.acquire(SPEC));
		Future<LockLease> waiter = this.threads.submit(() -> this.there.acquire(PATIENT));
		Awaitility.await().during(Duration.ofSeconds(4)).atMost(Duration.ofSeconds(10)).until(held::isHeld);
		assertThat(waiter).isNotDone();
		assertThat(this.here.store().inspect("k").toCompletableFuture().get(5, TimeUnit.SECONDS).holder()).isNotNull();
		assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
		LockLease next = waiter.get(10, TimeUnit.SECONDS);
		assertThat(next.fencingToken()).isGreaterThan(held.fencingToken());
		this.here.forceRelease("k").toCompletableFuture().get(5, TimeUnit.SECONDS);
		Awaitility.await().until(() -> !next.isHeld());
		long last = next.fencingToken();
		for (int i = 0; i < 5; i++) {
			try (LockLease free = this.here.acquire(SPEC)) {
				assertThat(free.fencingToken()).isGreaterThan(last);
				last = free.fencingToken();
			}
		}
		LockLease taken = this.here.acquire(SPEC);
		end();
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.there.acquire(SPEC));
		assertThat(taken.release()).isEqualTo(ReleaseOutcome.RELEASED);
		this.there.acquire(SPEC).close();
	}

	@Test
	void readersKeepTheirLockWhileItsSlotMoves() {
		LockSpec shared = SPEC.withMode(LockMode.SHARED);
		List<LockLease> readers = List.of(this.here.acquireAsync(shared).join(), this.there.acquireAsync(shared).join(),
				this.there.acquireAsync(shared).join());
		begin();
		move(List.of(LOCK));
		Awaitility.await()
			.during(Duration.ofSeconds(4))
			.atMost(Duration.ofSeconds(10))
			.until(() -> readers.stream().allMatch(LockLease::isHeld));
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.there.acquire(SPEC));
		assertThat(readers.get(0).release()).isIn(ReleaseOutcome.RELEASED, ReleaseOutcome.UNCONFIRMED);
		end();
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.there.acquire(SPEC));
		readers.forEach(LockLease::close);
		this.there.acquire(PATIENT).close();
	}

	@Test
	void lockIsHandedOverToSeveralHoldersWhileItsSlotMoves() {
		LockSpec two = PATIENT.withPermits(2);
		LockLease exclusive = this.here.acquire(SPEC);
		CompletableFuture<LockLease> first = this.there.acquireAsync(two);
		awaitWaiter();
		begin();
		exclusive.close();
		first.join();
		end();
		LockLease second = this.here.acquireAsync(two.withWaitTime(Duration.ofSeconds(5))).join();
		this.target = this.source;
		this.source = owner();
		CompletableFuture<LockLease> third = this.there.acquireAsync(two);
		awaitWaiter();
		begin();
		assertThat(first.join().release()).isEqualTo(ReleaseOutcome.RELEASED);
		end();
		third.join().close();
		second.close();
	}

	private void awaitWaiter() {
		Awaitility.await().until(() -> this.source.cli("EXISTS", LOCK + ":queue").equals(1L));
	}

	@ParameterizedTest
	@ValueSource(strings = { LOCK, LOCK + ":holders" })
	void sharedLockIsFreeWhenAllHoldersHaveReleasedItAtOnceWhileItsSlotMoved(String moved) {
		LockSpec shared = SPEC.withMode(LockMode.SHARED).withTtl(Duration.ofSeconds(30));
		List<LockLease> readers = List.of(this.here.acquireAsync(shared).join(), this.here.acquireAsync(shared).join(),
				this.here.acquireAsync(shared).join());
		begin();
		move(List.of(moved));
		readers.stream()
			.map(LockLease::releaseAsync)
			.toList()
			.forEach((release) -> release.toCompletableFuture().join());
		end();
		this.there.acquire(SPEC.withWaitTime(Duration.ofSeconds(5))).close();
	}

	@Test
	void readersLoseALockThatIsTakenFromThemWhileItsSlotMoves() {
		LockStore store = this.here.store();
		List<LeaseRequest> readers = Stream.of("a~", "b~", "c~")
			.map(ClusterReshardingIntegrationTests::request)
			.toList();
		readers.subList(0, 2).forEach((reader) -> assertThat(acquire(store, reader)).isInstanceOf(Granted.class));
		begin();
		move(List.of(LOCK));
		assertThat(store.forceRelease("k").toCompletableFuture().join().holder()).isNotNull();
		assertThat(acquire(store, readers.get(2))).isInstanceOf(Granted.class);
		assertThat(readers.stream().map((reader) -> store.renew(List.of(reader)).toCompletableFuture().join().get(0)))
			.containsExactly(RenewReply.LOST, RenewReply.LOST, RenewReply.RENEWED);
		end();
	}

	@Test
	void deadHolderOfAPermitLosesItWhileTheSlotMoves() {
		LockSpec two = SPEC.withPermits(2);
		LockLease living = this.here.acquireAsync(two).join();
		LockLease dead = this.here.acquireAsync(two.withRenew(false)).join();
		begin();
		move(List.of(LOCK));
		Awaitility.await().atMost(Duration.ofSeconds(10)).until(() -> !dead.isHeld());
		Awaitility.await().during(Duration.ofSeconds(1)).atMost(Duration.ofSeconds(10)).until(living::isHeld);
		end();
		this.there.acquire(two.withWaitTime(Duration.ofSeconds(5))).close();
		assertThat(living.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	private static AcquireReply acquire(LockStore store, LeaseRequest request) {
		return store.acquire(request, false).toCompletableFuture().join();
	}

	private static LeaseRequest request(String name) {
		return new LeaseRequest("k", "test@host/1:random#" + name, Duration.ofSeconds(30));
	}

	private void begin() {
		this.target.cli("CLUSTER", "SETSLOT", slot(), "IMPORTING", id(this.source));
		this.source.cli("CLUSTER", "SETSLOT", slot(), "MIGRATING", id(this.target));
	}

	private void end() {
		List<String> left = new ArrayList<>();
		((List<?>) this.source.cli("CLUSTER", "GETKEYSINSLOT", slot(), "100")).forEach((key) -> left.add((String) key));
		move(left);
		List.of(this.target, this.source)
			.forEach((node) -> node.cli("CLUSTER", "SETSLOT", slot(), "NODE", id(this.target)));
	}

	private void move(List<String> keys) {
		for (String key : keys) {
			assertThat(this.source.cli("MIGRATE", this.target.host(), Integer.toString(this.target.port()), key, "0",
					"5000"))
				.isEqualTo("OK");
		}
	}

	private static RedisServerProcess owner() {
		return cluster.masters()
			.stream()
			.filter((node) -> ((String) node.cli("CLUSTER", "NODES")).lines()
				.filter((line) -> line.contains("myself"))
				.anyMatch((line) -> serves(line)))
			.findFirst()
			.orElseThrow();
	}

	private static boolean serves(String node) {
		int slot = SlotHash.getSlot(LOCK);
		return List.of(node.split(" ")).stream().skip(8).anyMatch((range) -> {
			String[] ends = range.split("-");
			return !range.startsWith("[") && Integer.parseInt(ends[0]) <= slot
					&& slot <= Integer.parseInt(ends[ends.length - 1]);
		});
	}

	private static String slot() {
		return Integer.toString(SlotHash.getSlot(LOCK));
	}

	private static String id(RedisServerProcess node) {
		return (String) node.cli("CLUSTER", "MYID");
	}

	private static RedisLockTemplate template() {
		return new RedisLockTemplate(stores.store(TestStores.cluster(cluster)), LockSettings.defaults());
	}

}
