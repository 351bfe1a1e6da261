package io.distributedlock.callers;

import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The note of a permit must last as long as the permit, so that a forced release knows
 * its age when its instance is gone.
 */
@RedisServerTest
@Tag("full")
@Tag("boot-neutral")
class PermitNotesIntegrationTests {

	private static final LockSpec PERMIT = LockSpec.of("export").withPermits(3).withTtl(Duration.ofMinutes(10));

	@SharedRedis
	private RedisServerProcess redis;

	@AutoClose("stop")
	private LockTemplate lost;

	@AutoClose("stop")
	private LockTemplate healthy;

	@BeforeEach
	void createInstances() {
		this.redis.flushAll();
		this.lost = instance();
		this.healthy = instance();
	}

	@Test
	void onlyTheNoteOfAPermitOutlastsItsLease() {
		this.lost.acquireAsync(PERMIT.withReleaseAtStop(true)).join();
		this.lost.acquireAsync(LockSpec.of("order").withTtl(Duration.ofMinutes(10)).withReleaseAtStop(true)).join();
		awaitNote("export");
		awaitNote("order");
		assertThat(timeLeftOfNotes("export")).isGreaterThan(Duration.ofMinutes(11));
		assertThat(timeLeftOfNotes("order")).isLessThanOrEqualTo(Duration.ofSeconds(30));
	}

	@Test
	void forcedReleaseTakesThePermitThatAShutdownHasLeftBehind() {
		this.lost.acquireAsync(PERMIT.withRenew(false)).join();
		String oldest = (String) this.redis.cli("GET", "lock:{export}");
		awaitNote("export");
		this.lost.stop();
		LockLease call = this.healthy.acquireAsync(PERMIT.withReleaseAtStop(true)).join();
		assertThat(this.healthy.forceRelease("export").toCompletableFuture().join().holder()).isEqualTo(oldest);
		assertThat(call.isHeld()).isTrue();
	}

	private void awaitNote(String key) {
		Patience.await().until(() -> this.redis.cli("ZCARD", "lock:{" + key + "}:notes").equals(1L));
	}

	private Duration timeLeftOfNotes(String key) {
		return Duration.ofMillis((Long) this.redis.cli("PTTL", "lock:{" + key + "}:notes"));
	}

	private LockTemplate instance() {
		return new LockTemplate(new RedisLockStore(new LettuceConnectionFactory(this.redis.host(), this.redis.port()),
				"lock:", Duration.ofMinutes(1)), LockSettings.defaults());
	}

}
