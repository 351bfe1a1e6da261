package io.distributedlock.redis.redlock;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.FailureAnalyses;
import io.distributedlock.autoconfigure.ShedLockAutoConfiguration;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisEndpoint;
import io.distributedlock.testsupport.RedisServerProcess;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender.LockExtensionException;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Follows the advice that changes the settings of a quorum, beside a second program on
 * the same nodes. Proxies make the servers seem old, so that no test waits until they may
 * vote.
 */
@Tag("full")
@Tag("nightly")
@Tag("boot-neutral")
@Timeout(180)
class RedlockRemediesIntegrationTests {

	private static final Duration HOUR = Duration.ofHours(1);

	private static final String RAISED = "distributed-lock.redlock.max-ttl=1h";

	private static final String QUARANTINE = "After each start, a node does not vote for that long.";

	private static final LockSpec STOCK = LockSpec.of("stock").withReleaseAtStop(true);

	@AutoClose
	private final RedlockServers servers = RedlockServers.start(5);

	private final List<RestartHidingProxy> nodes = new ArrayList<>();

	/**
	 * The ways from a holder to the first three nodes.
	 */
	private final List<FaultProxy> network = new ArrayList<>();

	private final List<ConfigurableApplicationContext> instances = new ArrayList<>();

	@BeforeEach
	void startProxies() throws IOException {
		for (RedisServerProcess server : this.servers.all()) {
			this.nodes.add(new RestartHidingProxy(server).withLongUptime());
		}
		this.nodes.subList(0, 3).forEach((node) -> this.network.add(new FaultProxy(node)));
	}

	@AfterEach
	void stop() throws IOException {
		this.network.forEach(FaultProxy::pass);
		this.instances.forEach(ConfigurableApplicationContext::close);
		this.network.forEach(FaultProxy::close);
		for (RestartHidingProxy node : this.nodes) {
			node.close();
		}
	}

	@Test
	void longLeaseOutlastsARestartOnceAllProgramsHaveTheHigherMaxTtl() {
		LockOperations before = locksOf(start(nodes(3)));
		assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> before.acquire(STOCK.withTtl(HOUR)))
			.withMessageEndingWith("or first raise that property in all programs that use these nodes. " + QUARANTINE);

		locksOf(start(nodes(this.network), RAISED)).acquireAsync(STOCK.withTtl(HOUR)).join();
		assertThatOnlyTheHigherMaxTtlRespectsTheStockAfterARestart();
	}

	@Test
	void longAnnotatedLockOutlastsARestartOnceAllProgramsHaveTheHigherMaxTtl() {
		assertThatException().isThrownBy(() -> start(StockTaking.class, nodes(3)))
			.withStackTraceContaining("raise 'distributed-lock.redlock.max-ttl' in all programs that use these nodes, "
					+ "and restart no node meanwhile. " + QUARANTINE);

		start(StockTaking.class, nodes(this.network), RAISED).getBean(StockTaking.class)
			.count(this::assertThatOnlyTheHigherMaxTtlRespectsTheStockAfterARestart);
	}

	@Test
	void extendedLockOfShedLockOutlastsARestartOnceAllProgramsHaveTheHigherMaxTtl() {
		LockConfiguration job = new LockConfiguration(Instant.now(), "stock", Duration.ofMinutes(10), Duration.ZERO);
		SimpleLock before = start(nodes(3)).getBean(LockProvider.class).lock(job).orElseThrow();
		assertThatExceptionOfType(LockExtensionException.class).isThrownBy(() -> before.extend(HOUR, Duration.ZERO))
			.withMessageEndingWith("must be at least the longest lockAtMostFor. Raise it in all programs that use "
					+ "these nodes, and restart no node meanwhile. " + QUARANTINE);
		before.unlock();

		SimpleLock lock = start(nodes(this.network), RAISED).getBean(LockProvider.class).lock(job).orElseThrow();
		SimpleLock extended = lock.extend(HOUR, Duration.ZERO).orElseThrow();
		assertThatOnlyTheHigherMaxTtlRespectsTheStockAfterARestart();
		extended.unlock();
	}

	@Test
	void otherNodesExcludeASecondHolderOnlyOnceTheOldInstancesHaveStopped() {
		assertThat(FailureAnalyses.analyze(catchThrowable(() -> start(nodes(4)))).getAction())
			.contains("If instances run with other nodes, stop them first, or both can find a majority.");

		ConfigurableApplicationContext old = start(nodes(this.network), RAISED);
		locksOf(old).acquireAsync(STOCK.withTtl(HOUR)).join();
		leaveOnlyOnTheFirstTwoNodes("lock:{stock}");
		ApplicationContext early = start(nodes(5), RAISED);
		Patience.await().alias("a second holder beside the old instance").until(() -> isFree(early, STOCK));

		this.network.forEach(FaultProxy::pass);
		old.close();
		locksOf(early).acquireAsync(STOCK.withWaitTime(Duration.ofSeconds(30))).join();
		assertThat(isFree(start(nodes(5), RAISED), STOCK)).isFalse();
	}

	@Test
	void otherNodesCanForgetAMark() {
		assertThat(FailureAnalyses.analyze(catchThrowable(() -> start(nodes(4)))).getAction())
			.endsWith("The new nodes can forget onceFor marks that have not yet expired.");

		ConfigurableApplicationContext old = start(Shop.class, nodes(3), RAISED);
		Shop shop = old.getBean(Shop.class);
		this.servers.server(2).kill();
		shop.ship(7);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> shop.ship(7));
		old.close();
		this.servers.server(2).restart();

		assertThat(start(Shop.class, nodes(5), RAISED).getBean(Shop.class).ship(7)).isEqualTo("shipped 7");
	}

	@Test
	void singleRedisLimitsPermitsAndForgetsTheMarks() {
		LockSpec exports = LockSpec.of("exports").withPermits(2).withReleaseAtStop(true);
		ConfigurableApplicationContext old = start(Shop.class, nodes(3), RAISED);
		old.getBean(Shop.class).ship(7);
		assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> locksOf(old).acquire(exports))
			.withMessageEndingWith("stop all instances and move all locks to a single Redis, "
					+ "which forgets onceFor marks and job records.");
		old.close();

		ApplicationContext here = start(Shop.class);
		ApplicationContext there = start(Shop.class);
		locksOf(here).acquireAsync(exports).join();
		locksOf(there).acquireAsync(exports).join();
		assertThat(isFree(there, exports)).isFalse();
		assertThat(here.getBean(Shop.class).ship(7)).isEqualTo("shipped 7");
	}

	/**
	 * Let one of the two nodes with the lock seem to have restarted five minutes ago.
	 */
	private void assertThatOnlyTheHigherMaxTtlRespectsTheStockAfterARestart() {
		leaveOnlyOnTheFirstTwoNodes("lock:{stock}");
		this.servers.server(0).flushAll();
		this.nodes.getFirst().withUptime(Duration.ofMinutes(5));
		assertThat(isFree(start(nodes(3), RAISED), STOCK)).as("free for a program with the new value").isFalse();
		ApplicationContext withOldValue = start(nodes(3));
		Patience.await().alias("a second holder with the old value").until(() -> isFree(withOldValue, STOCK));
		this.network.forEach(FaultProxy::pass);
	}

	/**
	 * Take back the third vote, as if that node had been away when the lock was granted.
	 * The holder is cut off, because it could restore that vote.
	 */
	private void leaveOnlyOnTheFirstTwoNodes(String key) {
		List<RedisServerProcess> voters = this.servers.all().subList(0, 3);
		Patience.await().untilAsserted(() -> {
			Object owner = voters.getFirst().cli("GET", key);
			assertThat(owner).isNotNull();
			assertThat(voters).allSatisfy((voter) -> assertThat(voter.cli("GET", key)).isEqualTo(owner));
		});
		this.network.forEach(FaultProxy::freeze);
		voters.getLast().cli("DEL", key);
	}

	private static boolean isFree(ApplicationContext instance, LockSpec lock) {
		Optional<LockLease> lease = locksOf(instance).tryAcquireAsync(lock.withWaitTime(Duration.ZERO)).join();
		lease.ifPresent(LockLease::release);
		return lease.isPresent();
	}

	private static LockOperations locksOf(ApplicationContext instance) {
		return instance.getBean(LockOperations.class);
	}

	private String nodes(int count) {
		return nodes(this.nodes.subList(0, count));
	}

	private static String nodes(List<? extends RedisEndpoint> nodes) {
		return nodes.stream()
			.map(RedisEndpoint::uri)
			.collect(Collectors.joining(",", "distributed-lock.redlock.nodes=", ""));
	}

	private ConfigurableApplicationContext start(String... properties) {
		return start(Application.class, properties);
	}

	private ConfigurableApplicationContext start(Class<?> beans, String... properties) {
		AnnotationConfigApplicationContext instance = new AnnotationConfigApplicationContext();
		TestPropertyValues
			.of("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + this.servers.server(4).port(),
					"distributed-lock.response-timeout=10s", "distributed-lock.release-timeout=10s")
			.and(properties)
			.applyTo(instance);
		instance.register(beans, Application.class);
		instance.refresh();
		this.instances.add(instance);
		// Startup waits only for a majority
		instance.getBeanProvider(RedlockLockStore.class)
			.ifAvailable((store) -> Patience.await()
				.until(() -> store.nodes().stream().allMatch(RedlockRemediesIntegrationTests::isConnected)));
		return instance;
	}

	private static boolean isConnected(NodeStatus node) {
		return node.state().isVoting() || node.state() == NodeStatus.State.QUARANTINED;
	}

	@ImportAutoConfiguration({ DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class,
			ShedLockAutoConfiguration.class })
	static class Application {

	}

	static class StockTaking {

		@DistributedLock(name = "stock", ttl = "1h")
		void count(Runnable work) {
			work.run();
		}

	}

	static class Shop {

		@DistributedLock(name = "order", key = "#id", onceFor = "1h")
		String ship(long id) {
			return "shipped " + id;
		}

	}

}
