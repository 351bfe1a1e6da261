package io.distributedlock.redis;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.RedisServerProcess;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a Cluster that looks like one server, as in some managed services. It refuses
 * scripts for locks in different slots.
 */
@Timeout(60)
@Tag("full")
class HiddenClusterIntegrationTests {

	@Test
	void locksInDifferentSlotsAreAcquiredRenewedAndReleased() {
		try (RedisServerProcess redis = RedisServerProcess.startClusterNode("--cluster-enabled", "yes");
				OwnLog log = new OwnLog()) {
			redis.cli(Stream
				.concat(Stream.of("CLUSTER", "ADDSLOTS"), IntStream.range(0, 16384).mapToObj(Integer::toString))
				.toArray(String[]::new));
			Awaitility.await().until(() -> String.valueOf(redis.cli("CLUSTER", "INFO")).contains("cluster_state:ok"));
			LockTemplate locks = new LockTemplate(
					new RedisLockStore(new LettuceConnectionFactory(redis.host(), redis.port()), "lock:",
							Duration.ofSeconds(60)),
					LockSettings.defaults());
			locks.start();
			try {
				assertThat(log.warnings()).as("warnings at startup").isEmpty();
				List<LockLease> leases = IntStream.range(0, 100)
					.mapToObj((i) -> locks.acquireAsync(spec("key-" + i)))
					.toList()
					.stream()
					.map(CompletableFuture::join)
					.toList();
				Awaitility.await()
					.pollDelay(Duration.ofSeconds(4))
					.untilAsserted(() -> assertThat(leases).allMatch(LockLease::isHeld));
				assertThat(leases).extracting(LockLease::release).containsOnly(ReleaseOutcome.RELEASED);
			}
			finally {
				locks.stop();
			}
		}
	}

	private static LockSpec spec(String key) {
		return LockSpec.of(key).withTtl(Duration.ofSeconds(3)).withWaitTime(Duration.ofSeconds(10));
	}

}
