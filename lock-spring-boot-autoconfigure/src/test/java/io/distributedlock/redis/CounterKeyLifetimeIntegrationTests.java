package io.distributedlock.redis;

import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A counter key outlives its lock by the {@code fence-ttl}, however long the lease was.
 */
@RedisServerTest
@Timeout(60)
@Tag("full")
@Tag("boot-neutral")
class CounterKeyLifetimeIntegrationTests {

	private static final long FENCE_TTL = 60_000;

	private static final LockSpec SHORT = LockSpec.of("k");

	private static final LockSpec LONG = SHORT.withTtl(Duration.ofHours(1));

	private final TestStores stores = new TestStores();

	private final RedisServerProcess redis;

	private final LockTemplate locks;

	CounterKeyLifetimeIntegrationTests(RedisServerProcess redis) {
		this.redis = redis;
		this.locks = new LockTemplate(this.stores.store(TestStores.standalone(redis)), LockSettings.defaults());
	}

	@BeforeEach
	void start() {
		this.locks.start();
	}

	@AfterEach
	void stop() {
		this.locks.stop();
		this.stores.close();
	}

	@ParameterizedTest
	@EnumSource(LockMode.class)
	void releaseShortensTheCounterKey(LockMode mode) {
		LockLease lease = this.locks.acquire(LONG.withMode(mode));
		assertThat(counterKeyTtl()).isGreaterThan(50 * FENCE_TTL);
		lease.close();
		assertCounterKeyLasts(FENCE_TTL);
	}

	@ParameterizedTest
	@EnumSource(LockMode.class)
	void counterKeyOfAKeptLockEndsWithTheLock(LockMode mode) {
		this.locks.acquire(LONG.withMode(mode).withMinHold(Duration.ofMillis(2 * FENCE_TTL))).close();
		assertCounterKeyLasts(2 * FENCE_TTL);
	}

	@Test
	void releaseOfAnExtendedLeaseShortensTheCounterKey() {
		try (LockLease lease = this.locks.acquire(SHORT)) {
			lease.extend(Duration.ofHours(1));
		}
		assertCounterKeyLasts(FENCE_TTL);
	}

	@Test
	void readerWithTheLongLeaseMayLeaveFirst() {
		LockLease brief = this.locks.acquireAsync(SHORT.withMode(LockMode.SHARED)).join();
		this.locks.acquireAsync(LONG.withMode(LockMode.SHARED)).join().close();
		brief.close();
		assertCounterKeyLasts(FENCE_TTL);
	}

	@Test
	void forcedReleaseShortensTheCounterKey() {
		this.locks.acquire(LONG);
		this.locks.forceRelease("k").toCompletableFuture().join();
		assertCounterKeyLasts(FENCE_TTL);
	}

	@Test
	void counterKeyAheadOfTheClockStaysUntilTheClockHasCaughtUp() {
		long ahead = 1000 * (System.currentTimeMillis() + 5 * FENCE_TTL);
		this.redis.cli("SET", "lock:{k}:fence", Long.toString(ahead));
		this.locks.acquire(LONG).close();
		assertCounterKeyLasts(6 * FENCE_TTL);
		assertThat(this.locks.acquire(LONG).fencingToken()).isGreaterThan(ahead + LockStore.TOKENS_PER_GRANT);
	}

	private void assertCounterKeyLasts(long millis) {
		Awaitility.await()
			.pollDelay(Duration.ZERO)
			.untilAsserted(() -> assertThat(counterKeyTtl()).isBetween(millis - FENCE_TTL / 2, millis));
	}

	private long counterKeyTtl() {
		return (Long) this.redis.cli("PTTL", "lock:{k}:fence");
	}

}
