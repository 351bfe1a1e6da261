package io.distributedlock.autoconfigure.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.FailureAnalyses;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.ReplicatedRedis;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

/**
 * Follows the advice that could move locks to another prefix or server, beside an
 * instance that keeps running, or with marks that must remain.
 */
@RedisServerTest
@Tag("full")
@Tag("boot-neutral")
@Timeout(180)
class RedisRemediesIntegrationTests {

	private static final String MOVING_CACHES = "docs/reference/redis.md#moving-caches";

	@AutoClose
	private final OwnLog log = new OwnLog();

	private final List<ConfigurableApplicationContext> instances = new ArrayList<>();

	@SharedRedis
	private RedisServerProcess redis;

	@AfterEach
	void stopInstances() {
		this.instances.forEach(ConfigurableApplicationContext::close);
	}

	@Test
	void applicationThatRenamesItsJobStillSharesTheStock() {
		ApplicationContext shop = start("spring.application.name=shop");
		ConfigurableApplicationContext before = start("spring.application.name=office");
		assertThat(bothJobsRun(shop, before)).isFalse();
		assertWarning("is also used by", "if both should run, rename this lock throughout one application");
		before.close();

		ApplicationContext office = start("spring.application.name=office", "job=office-cleanup");
		assertThat(bothJobsRun(shop, office)).isTrue();
		assertThat(excludeEachOther(shop, office)).isTrue();
	}

	@Test
	void stagingWithItsOwnPrefixLeavesNoMarksForProduction() {
		ApplicationContext production = start("spring.application.name=shop");
		ConfigurableApplicationContext before = start("spring.application.name=shop-staging");
		assertThat(bothJobsRun(production, before)).isFalse();
		assertWarning("is also used by", "such as staging, give it its own 'distributed-lock.key-prefix'");
		before.close();

		ApplicationContext staging = start("spring.application.name=shop-staging",
				"distributed-lock.key-prefix=staging:");
		assertThat(bothJobsRun(production, staging)).isTrue();
		assertThat(staging.getBean(Shop.class).ship(7)).isEqualTo("shipped 7");
		assertThat(production.getBean(Shop.class).ship(7)).isEqualTo("shipped 7");
	}

	@Test
	void prefixThatKeepsItsQuotesKeepsItsMarks() {
		String quoted = "distributed-lock.key-prefix=\"shop:\"";
		ConfigurableApplicationContext before = start(quoted);
		before.getBean(Shop.class).ship(7);
		assertWarning("are part of the prefix", "If all instances have them, keep them");
		before.close();

		Shop shop = start(quoted).getBean(Shop.class);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> shop.ship(7));
	}

	@Test
	void cachesMoveWithoutTheLocks() throws IOException {
		try (RedisServerProcess full = RedisServerProcess.start("--maxmemory", "64mb", "--maxmemory-policy",
				"volatile-lru")) {
			String address = "spring.data.redis.port=" + full.port();
			ApplicationContext old = start(SharedCaches.class, address);
			assertWarning("have no key prefix", "move only the caches, as in " + MOVING_CACHES);
			assertWarning("may remove locks",
					"move any cache that fills it, without the locks, as in " + MOVING_CACHES);
			assertThat(Files.readString(Path.of("../docs/reference/redis.md")))
				.contains("declare its `LettuceConnectionFactory` with `@Bean(defaultCandidate = false)`, and pass "
						+ "that bean to your `RedisCacheManager` with `@Qualifier`. Leave `spring.data.redis.*` as it is.");

			ApplicationContext moved = start(MovedCaches.class, address, "other.port=" + this.redis.port());
			moved.getBean(CacheManager.class).getCache("prices").putIfAbsent("pear", 3);
			assertThat(this.redis.cli("EXISTS", "pear")).isEqualTo(1L);
			assertThat(excludeEachOther(old, moved)).isTrue();
			stopInstances();
		}
	}

	@Test
	void instanceThatChoosesTheRedisOfTheRunningOnesExcludesThem() {
		try (RedisServerProcess ofLocks = RedisServerProcess.start()) {
			ApplicationContext old = start("spring.data.redis.port=" + ofLocks.port());
			String port = "other.port=" + ofLocks.port();
			assertThatException()
				.isThrownBy(() -> start(OtherRedis.class, port, "distributed-lock.redis.connection-factory=lockRedis"))
				.withStackTraceContaining("Choose the Redis in which running instances keep their locks");

			ApplicationContext chosen = start(OtherRedis.class, port,
					"distributed-lock.redis.connection-factory=otherRedis");
			assertThat(excludeEachOther(old, chosen)).isTrue();
			stopInstances();
		}
	}

	@ParameterizedTest
	@CsvSource({ "redis, 4", "simple, 3", "caffeine, 3" })
	void cacheOfAnotherInstanceIsStaleUnderTheLockUnlessItStaysInRedis(String type, int seenPrice) {
		assertThatException().isThrownBy(() -> start(Prices.class))
			.withMessageContaining("Set 'spring.cache.type' to 'redis' to leave the caches there, or to 'simple' or "
					+ "'caffeine' to give each instance its own, which can be stale even under a lock");

		AtomicInteger row = new AtomicInteger(3);
		Prices here = start(Prices.class, "spring.cache.type=" + type).getBean(Prices.class);
		Prices there = start(Prices.class, "spring.cache.type=" + type).getBean(Prices.class);
		assertThat(there.read("pear", row)).isEqualTo(3);
		here.raise("pear", row);
		assertThat(here.read("pear", row)).isEqualTo(4);
		assertThat(there.read("pear", row)).isEqualTo(seenPrice);
	}

	@Test
	void storeInMemoryHasTheCostsThatTheRefusalNames() {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.run((context) -> assertThat(FailureAnalyses.analyze(context).getAction())
				.endsWith("Only for tests and local runs, set 'distributed-lock.store' to 'memory': those locks "
						+ "exclude no other instance, and a restart forgets their onceFor marks."));

		ConfigurableApplicationContext local = start("distributed-lock.store=memory");
		Shop shop = local.getBean(Shop.class);
		shop.ship(7);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> shop.ship(7));
		assertThat(excludeEachOther(local, start("distributed-lock.store=memory"))).isFalse();
		local.close();
		assertThat(start("distributed-lock.store=memory").getBean(Shop.class).ship(7)).isEqualTo("shipped 7");
	}

	@Test
	void instanceThatNamesThePrimaryInsteadOfAReplicaExcludesTheOthers() {
		try (ReplicatedRedis servers = ReplicatedRedis.start()) {
			String database = "spring.data.redis.database=3";
			String primary = "spring.data.redis.port=" + servers.master().port();
			ApplicationContext other = start(database, primary);
			ConfigurableApplicationContext before = start(database,
					"spring.data.redis.port=" + servers.replica().port(), "distributed-lock.response-timeout=2s");
			assertWarning("READONLY",
					"If this lasts and 'spring.data.redis.host' is a replica, name the primary instead. If it leads");
			before.close();

			assertThat(excludeEachOther(other, start(database, primary))).isTrue();
			ApplicationContext withAllNodes = start(database,
					"spring.data.redis.masterreplica.nodes=127.0.0.1:%d,127.0.0.1:%d".formatted(servers.master().port(),
							servers.replica().port()));
			assertThat(excludeEachOther(other, withAllNodes)).as("a list of nodes keeps the locks in their database")
				.isFalse();
			stopInstances();
		}
	}

	@ParameterizedTest
	@Tag("nightly")
	@CsvSource({ "3900ms, true", "20s, false" })
	void holderOutlastsASilentConnectionOnlyIfTheResponseTimeoutIsAsShortAsAdvised(String timeout, boolean outlasts)
			throws IOException {
		LockSpec stock = LockSpec.of("stock", 1).withTtl(Duration.ofSeconds(8));
		assertThat(failureOnASlowRedis(stock)).hasMessageEndingWith("If it is only slow, raise "
				+ "'distributed-lock.response-timeout', but keep it below half of the shortest ttl. "
				+ "See docs/reference/redis.md#a-distant-redis.");
		assertThat(Files.readString(Path.of("../docs/reference/redis.md")))
			.contains("Keep `response-timeout` below half of your shortest `ttl`.");

		try (FaultProxy network = new FaultProxy(this.redis)) {
			LockOperations locks = start("spring.data.redis.port=" + network.port(),
					"distributed-lock.response-timeout=" + timeout, "distributed-lock.release-timeout=1s")
				.getBean(LockOperations.class);
			LockLease lease = locks.acquireAsync(stock.withKey(2).withReleaseAtStop(true)).join();
			long end = System.nanoTime() + Duration.ofSeconds(8).toNanos();
			network.silence((request) -> true);
			Patience.await().until(() -> System.nanoTime() - end > 0);
			assertThat(lease.isHeld()).isEqualTo(outlasts);
			network.reset();
			stopInstances();
		}
	}

	private Throwable failureOnASlowRedis(LockSpec lock) {
		try (FaultProxy network = new FaultProxy(this.redis);
				ConfigurableApplicationContext instance = start("spring.data.redis.port=" + network.port(),
						"distributed-lock.response-timeout=200ms")) {
			LockOperations locks = instance.getBean(LockOperations.class);
			locks.acquire(lock.withWaitTime(Duration.ofSeconds(30))).close();
			network.freeze();
			Throwable failure = catchThrowable(() -> locks.acquire(lock.withWaitTime(Duration.ZERO)));
			network.pass();
			return failure;
		}
	}

	/**
	 * Return whether the second job runs while the first one does.
	 */
	private static boolean bothJobsRun(ApplicationContext first, ApplicationContext second) {
		List<String> runs = new ArrayList<>();
		first.getBean(Shop.class).runDuringNextCleanup(() -> {
			runs.add("first");
			second.getBean(Shop.class).runDuringNextCleanup(() -> runs.add("second"));
			second.getBean(Shop.class).cleanUp();
		});
		first.getBean(Shop.class).cleanUp();
		assertThat(runs).startsWith("first");
		return runs.contains("second");
	}

	private static boolean excludeEachOther(ApplicationContext first, ApplicationContext second) {
		LockSpec stock = LockSpec.of("stock", 1);
		return first.getBean(LockOperations.class).execute(stock, (held) -> {
			Optional<LockLease> rival = second.getBean(LockOperations.class)
				.tryAcquire(stock.withWaitTime(Duration.ZERO));
			rival.ifPresent(LockLease::release);
			return rival.isEmpty();
		});
	}

	private void assertWarning(String problem, String advice) {
		await().atMost(Duration.ofMinutes(1))
			.until(() -> this.log.warnings().stream().anyMatch((warning) -> warning.contains(problem)));
		assertThat(this.log.warnings()).filteredOn((warning) -> warning.contains(problem))
			.allSatisfy((warning) -> assertThat(warning).contains(advice));
	}

	private ConfigurableApplicationContext start(String... properties) {
		return start(Shop.class, properties);
	}

	private ConfigurableApplicationContext start(Class<?> beans, String... properties) {
		AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
		TestPropertyValues
			.of("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + this.redis.port(),
					"distributed-lock.response-timeout=20s", "distributed-lock.release-timeout=20s")
			.and(properties)
			.applyTo(context);
		context.register(beans, Application.class);
		context.refresh();
		this.instances.add(context);
		return context;
	}

	@ImportAutoConfiguration({ DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class })
	static class Application {

	}

	static class Shop {

		private Runnable cleanup;

		void runDuringNextCleanup(Runnable cleanup) {
			this.cleanup = cleanup;
		}

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "${job:cleanup}")
		void cleanUp() {
			this.cleanup.run();
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "24h")
		String ship(long id) {
			return "shipped " + id;
		}

	}

	@EnableCaching
	@ImportAutoConfiguration(CacheAutoConfiguration.class)
	static class Prices {

		@DistributedLock(name = "price", key = "#sku")
		@Cacheable(cacheNames = "prices", key = "#sku")
		int read(String sku, AtomicInteger row) {
			return row.get();
		}

		@DistributedLock(name = "price", key = "#sku")
		@CacheEvict(cacheNames = "prices", key = "#sku")
		void raise(String sku, AtomicInteger row) {
			row.incrementAndGet();
		}

	}

	static class SharedCaches {

		@Bean
		RedisCacheManager caches(RedisConnectionFactory redis) {
			return withoutPrefix(redis);
		}

		static RedisCacheManager withoutPrefix(RedisConnectionFactory redis) {
			return RedisCacheManager.builder(redis)
				.cacheDefaults(RedisCacheConfiguration.defaultCacheConfig().disableKeyPrefix())
				.build();
		}

	}

	static class OtherRedis {

		@Bean(defaultCandidate = false)
		LettuceConnectionFactory otherRedis(@Value("${other.port}") int port) {
			return new LettuceConnectionFactory("127.0.0.1", port);
		}

	}

	static class MovedCaches extends OtherRedis {

		@Bean
		RedisCacheManager caches(@Qualifier("otherRedis") RedisConnectionFactory redis) {
			return SharedCaches.withoutPrefix(redis);
		}

	}

}
