package io.distributedlock.autoconfigure.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.cache.CacheManager;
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

	private static final String MOVING_CACHES = "docs/reference/redis-limitations.md#moving-caches";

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
			assertThat(Files.readString(Path.of("../docs/reference/redis-limitations.md")))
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
