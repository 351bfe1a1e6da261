package io.distributedlock.redis.connection;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.redis.RedisLockTemplate;
import io.distributedlock.redis.TestStores;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.internal.HostAndPort;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.MappingSocketAddressResolver;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.data.redis.connection.RedisClusterConfiguration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for nodes of a Cluster that get new addresses without a failover, as restarted
 * pods do. Each node announces the port of a proxy.
 */
@Timeout(120)
@Tag("full")
@Tag("internals")
class ClusterAddressesIntegrationTests {

	@AutoClose
	private final RedisClusterProcess cluster = RedisClusterProcess.start();

	@AutoClose
	private final TestStores stores = new TestStores();

	private final Map<RedisServerProcess, FaultProxy> proxies = new HashMap<>();

	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	@AfterEach
	void stop() {
		this.cleanup.forEach(Runnable::run);
	}

	@Test
	void locksFollowOneNodeAndThenAllNodes() {
		// Nodes ping each other, and so announce a new port, twice in this time
		this.cluster.nodes().forEach((node) -> node.cli("CONFIG", "SET", "cluster-node-timeout", "2000"));
		move(this.cluster.nodes());
		FaultProxy seed = proxy(this.cluster.nodes().get(0));
		ClientResources resources = withoutDirectConnections();
		RedisLockTemplate locks = new RedisLockTemplate(
				this.stores.store(new RedisClusterConfiguration().clusterNode(seed.host(), seed.port()),
						(client) -> client.clientResources(resources)),
				LockSettings.defaults());
		locks.start();
		this.cleanup.push(locks::stop);
		LockSpec spec = LockSpec.of("k").withWaitTime(Duration.ofSeconds(30));
		locks.acquire(spec).close();
		move(List.of(this.cluster.masterOf("{k}")));
		assertThat(locks.acquire(spec).release()).isEqualTo(ReleaseOutcome.RELEASED);
		move(this.cluster.nodes());
		assertThat(locks.acquire(spec).release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	/**
	 * Redis 6.2 goes on naming its first port as its own, as a moved pod may.
	 */
	private ClientResources withoutDirectConnections() {
		FaultProxy nowhere = proxy(this.cluster.nodes().get(0));
		nowhere.refuse();
		List<Integer> direct = this.cluster.nodes().stream().map(RedisServerProcess::port).toList();
		ClientResources resources = ClientResources.builder()
			.socketAddressResolver(
					MappingSocketAddressResolver.create((HostAndPort server) -> direct.contains(server.getPort())
							? HostAndPort.of(nowhere.host(), nowhere.port()) : server))
			.build();
		this.cleanup.push(() -> resources.shutdown(0, 5, TimeUnit.SECONDS).awaitUninterruptibly());
		return resources;
	}

	private void move(List<RedisServerProcess> nodes) {
		this.proxies.forEach((node, former) -> {
			if (nodes.contains(node)) {
				former.refuse();
				former.reset();
			}
		});
		for (RedisServerProcess node : nodes) {
			FaultProxy proxy = proxy(node);
			this.proxies.put(node, proxy);
			node.cli("CONFIG", "SET", "cluster-announce-port", Integer.toString(proxy.port()));
		}
		this.proxies.forEach((moved, proxy) -> Awaitility.await()
			.atMost(Duration.ofSeconds(30))
			.until(() -> this.cluster.nodes()
				.stream()
				.allMatch((node) -> node.equals(moved)
						|| String.valueOf(node.cli("CLUSTER", "NODES")).contains(":" + proxy.port() + "@"))));
	}

	private FaultProxy proxy(RedisServerProcess node) {
		FaultProxy proxy = new FaultProxy(node);
		this.cleanup.push(proxy::close);
		return proxy;
	}

}
