package io.distributedlock.redis.replica;

import java.time.Duration;
import java.util.List;

import io.distributedlock.LockLease;
import io.distributedlock.LockNotReplicatedException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.ReleaseMode;
import io.distributedlock.redis.RedisLockStore;
import io.distributedlock.redis.RedisLockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.redis.connection.RedisConnectionSettings;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@code min-replicas} in a Cluster, where the replicas of the node with the
 * lock count.
 */
@Timeout(60)
@Tag("full")
class ClusterReplicationIntegrationTests {

	private static final LockSpec SPEC = LockSpec.of("k").withWaitTime(Duration.ofSeconds(20));

	private static RedisClusterProcess cluster;

	private static TestStores stores;

	private RedisLockTemplate template;

	@BeforeAll
	static void startCluster() {
		cluster = RedisClusterProcess.startReplicated();
		stores = new TestStores();
	}

	@AfterAll
	static void stopCluster() {
		stores.close();
		cluster.close();
	}

	@BeforeEach
	void start() {
		RedisConnectionSettings application = stores.settings(TestStores.cluster(cluster), (client) -> {
		});
		this.template = new RedisLockTemplate(
				new RedisLockStore(application, "lock:", Duration.ofSeconds(60),
						new RequiredReplicas(1, Duration.ofMillis(200))),
				new LockSettings("guarded", Duration.ofSeconds(30), Duration.ofSeconds(5), true, null, ReleaseMode.SYNC,
						Duration.ofMillis(500), Duration.ofSeconds(1), 32, null, true, null));
		this.template.start();
	}

	@AfterEach
	void stop() {
		this.template.stop();
	}

	@Test
	void replicasOfTheNodeWithTheLockAreAsked() {
		RedisServerProcess master = cluster.masterOf("{k}");
		RedisServerProcess replica = cluster.replicas().get(cluster.masters().indexOf(master));
		cluster.masters().forEach(RedisServerProcess::resetStats);
		this.template.acquire(SPEC).close();
		assertThat(cluster.masters()).allSatisfy((each) -> {
			long waits = each.commandCalls().getOrDefault("wait", 0L);
			assertThat(waits > 0).as("asked").isEqualTo(each.equals(master));
		});
		replica.pause();
		try {
			assertThatExceptionOfType(LockNotReplicatedException.class)
				.isThrownBy(() -> this.template.acquire(SPEC.withWaitTime(Duration.ofSeconds(1))));
		}
		finally {
			replica.resume();
		}
		this.template.acquire(SPEC).close();
	}

	@Test
	void lockTokenNeedsTheReplicasToo() {
		LockSpec spec = SPEC.withKey("token");
		RedisServerProcess replica = cluster.replicas()
			.get(cluster.masters().indexOf(cluster.masterOf("{" + spec.key() + "}")));
		// The first lock may be slow, and the transfer is retried for the wait time
		this.template.acquire(spec).close();
		try (LockLease lease = this.template.acquire(spec.withWaitTime(Duration.ofSeconds(1)))) {
			replica.pause();
			assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> lease.toLockToken(Duration.ofMinutes(10)));
		}
		finally {
			replica.resume();
		}
		// The lock token that nobody got does not keep the lock
		this.template.acquire(spec).close();
	}

	@Test
	void lockIsGivenAfterItsSlotHasMovedToAnotherNode() {
		LockSpec moving = LockSpec.of("moving").withWaitTime(Duration.ofSeconds(20));
		this.template.acquire(moving).close();
		String slot = String.valueOf(cluster.nodes().get(0).cli("CLUSTER", "KEYSLOT", "{moving}"));
		RedisServerProcess from = cluster.masterOf("{moving}");
		RedisServerProcess to = cluster.masters()
			.stream()
			.filter((each) -> !each.equals(from))
			.findFirst()
			.orElseThrow();
		// The counter key would have to be moved, too
		from.flushAll();
		String target = String.valueOf(to.cli("CLUSTER", "MYID"));
		// Otherwise the claim of the new node is no newer than that of the old one
		to.cli("CLUSTER", "SETSLOT", slot, "IMPORTING", String.valueOf(from.cli("CLUSTER", "MYID")));
		for (RedisServerProcess node : List.of(to, from)) {
			node.cli("CLUSTER", "SETSLOT", slot, "NODE", target);
		}
		to.resetStats();
		this.template.acquire(moving).close();
		assertThat(to.commandCalls()).containsKey("wait");
	}

}
