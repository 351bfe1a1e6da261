package io.distributedlock.redis.connection;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.redis.RedisLockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.MovableAddress;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.lettuce.core.cluster.SlotHash;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.RedisClusterConfiguration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A managed Cluster gets a new node under the old name, while the old node stays up. A
 * proxy stands for the name: new connections follow it, and open ones stay.
 */
@Timeout(120)
@Tag("full")
@Tag("internals")
class ReplacedNodeIntegrationTests {

	private final MovableAddress address = new MovableAddress(null);

	@AutoClose
	private final FaultProxy name = new FaultProxy(this.address);

	@AutoClose
	private final RedisServerProcess former = node();

	@AutoClose
	private final RedisServerProcess successor = node();

	@AutoClose
	private final TestStores stores = new TestStores();

	@Test
	void locksMoveToTheNewNodeAndHeldOnesAreKept() {
		formCluster();
		RedisLockTemplate locks = new RedisLockTemplate(
				this.stores.store(new RedisClusterConfiguration().clusterNode(this.name.host(), this.name.port())),
				LockSettings.defaults());
		try {
			LockLease held = locks
				.acquire(LockSpec.of("held").withTtl(Duration.ofHours(1)).withWaitTime(Duration.ofSeconds(30)));
			ReplicatedRedis.awaitConfirmations(this.former, 1);
			this.address.moveTo(this.successor);
			this.successor.cli("CLUSTER", "FAILOVER", "TAKEOVER");
			Patience.await().until(() -> "slave".equals(this.former.info("replication").get("role")));
			// These callers neither wait nor use a key twice
			AtomicInteger keys = new AtomicInteger();
			Patience.await()
				.ignoreException(LockStoreUnavailableException.class)
				.until(() -> locks.acquire(LockSpec.of("k" + keys.incrementAndGet()).withWaitTime(Duration.ZERO))
					.release() == ReleaseOutcome.RELEASED);
			assertThat(this.successor.cli("GET", "lock:{held}")).isNotNull();
			assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
		}
		finally {
			locks.stop();
		}
	}

	private void formCluster() {
		this.address.moveTo(this.former);
		this.former.cli(
				Stream
					.concat(Stream.of("CLUSTER", "ADDSLOTS"),
							IntStream.range(0, SlotHash.SLOT_COUNT).mapToObj(Integer::toString))
					.toArray(String[]::new));
		this.successor.cli("CLUSTER", "MEET", this.former.host(), Integer.toString(this.former.port()));
		String id = String.valueOf(this.former.cli("CLUSTER", "MYID"));
		Patience.await().ignoreExceptions().until(() -> "OK".equals(this.successor.cli("CLUSTER", "REPLICATE", id)));
		Patience.await().until(() -> "up".equals(this.successor.info("replication").get("master_link_status")));
		Patience.await().until(() -> String.valueOf(this.former.cli("CLUSTER", "INFO")).contains("cluster_state:ok"));
	}

	private RedisServerProcess node() {
		return RedisServerProcess.startClusterNode("--cluster-enabled", "yes", "--repl-diskless-sync", "no",
				"--cluster-announce-port", Integer.toString(this.name.port()));
	}

}
