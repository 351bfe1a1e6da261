package io.distributedlock.redis;

import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The forced release of a permit that another instance holds, with the documented user.
 */
@RedisServerTest
@Tag("boot-neutral")
class RevokedPermitIntegrationTests {

	private static final LockSpec PERMIT = LockSpec.of("insurer").withPermits(2).withTtl(Duration.ofHours(1));

	@SharedRedis
	private RedisServerProcess redis;

	@AutoClose("stop")
	private LockTemplate holders;

	@AutoClose("stop")
	private LockTemplate operator;

	@Test
	@Tag("full")
	void holderIsToldBeforeItsNextRenewal() {
		DocumentedUser.create(this.redis);
		this.holders = new LockTemplate(DocumentedUser.store(this.redis), LockSettings.defaults());
		this.operator = new LockTemplate(DocumentedUser.store(this.redis), LockSettings.defaults());
		LockLease hung = this.holders.acquireAsync(PERMIT).join();
		// An instance checks its locks when it subscribes, which would hide a missing
		// message
		Patience.await()
			.during(Duration.ofMillis(300))
			.until(() -> String.valueOf(this.redis.cli("PUBSUB", "CHANNELS")).contains("lock:grants:"));
		LockLease healthy = this.holders.acquireAsync(PERMIT).join();
		this.operator.start();
		this.operator.forceRelease("insurer").toCompletableFuture().join();
		Patience.await().until(() -> !hung.isHeld());
		assertThat(healthy.isHeld()).isTrue();
	}

}
