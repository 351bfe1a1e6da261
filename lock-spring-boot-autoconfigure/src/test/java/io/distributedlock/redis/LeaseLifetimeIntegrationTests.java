package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The first promises of the README hold on one Redis. These tests belong to the plain
 * build, so they check what happens, and leave it to the contracts how soon it happens.
 */
@RedisServerTest
class LeaseLifetimeIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(30);

	private static final LockSpec SPEC = LockSpec.of("k").withWaitTime(PATIENCE);

	private final List<LockTemplate> instances = new ArrayList<>();

	@AutoClose
	private final TestStores stores = new TestStores();

	@SharedRedis
	private RedisServerProcess redis;

	@AfterEach
	void stopInstances() {
		this.instances.forEach(LockTemplate::stop);
	}

	@Test
	void leaseIsRenewedWhileItIsHeld() {
		LockLease lease = start(this.redis).acquire(SPEC.withTtl(Duration.ofSeconds(6)));
		long firstExpiry = expiry();
		await().until(() -> expiry() > firstExpiry + 500);
		assertThat(start(this.redis).tryAcquire(SPEC.withWaitTime(Duration.ZERO))).isEmpty();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void lockExpiresWithoutRenewal() {
		LockLease lease = start(this.redis).acquire(SPEC.withTtl(Duration.ofMillis(500)).withRenew(false));
		await().until(() -> this.redis.cli("GET", "lock:{k}") == null);
		assertThat(lease.isHeld()).isFalse();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
	}

	@Test
	void waiterGetsTheLockOfACrashedHolder() {
		LockTemplate survivor = start(this.redis);
		LockLease abandoned;
		try (FaultProxy network = new FaultProxy(this.redis)) {
			abandoned = start(network).acquire(SPEC.withTtl(Duration.ofSeconds(1)));
		}
		try (LockLease lease = survivor.acquire(SPEC)) {
			assertThat(abandoned.isHeld()).isFalse();
			assertThat(lease.fencingToken()).isGreaterThan(abandoned.fencingToken());
		}
	}

	/**
	 * Return when the lock expires, in milliseconds on the clock of Redis.
	 */
	private long expiry() {
		return (Long) this.redis.cli("EVAL", """
				local now = redis.call('TIME')
				return now[1] * 1000 + now[2] / 1000 + redis.call('PTTL', KEYS[1])""", "1", "lock:{k}");
	}

	private LockTemplate start(RedisEndpoint server) {
		LockTemplate locks = new LockTemplate(this.stores.store(TestStores.standalone(server)),
				LockSettings.defaults());
		this.instances.add(locks);
		locks.start();
		return locks;
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(20)).atMost(PATIENCE);
	}

}
