package io.distributedlock.cache;

import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.support.CompositeCacheManager;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that Redis has a cache write when the lock is released. The cache has a slow
 * network, and the locks are in memory, so a release that does not wait comes first.
 */
@RedisServerTest
@Tag("internals")
class CacheWritesIntegrationTests {

	private static final LockSpec LOCK = LockSpec.of("price").withWaitTime(Duration.ofSeconds(30));

	@SharedRedis
	private static RedisServerProcess redis;

	private static AnnotationConfigApplicationContext context;

	private final LockOperations locks = context.getBean(LockOperations.class);

	private final Prices prices = context.getBean(Prices.class);

	private final Cache cache = context.getBean(CacheManager.class).getCache("prices");

	@BeforeAll
	static void start() {
		context = new AnnotationConfigApplicationContext();
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(context);
		context.register(Caches.class, Prices.class, DistributedLockAutoConfiguration.class);
		context.refresh();
	}

	@AfterAll
	static void stop() {
		context.close();
	}

	@Test
	void annotationsOnTheLockedMethod() {
		this.prices.put("a");
		assertNextHolderSees("a");
		this.prices.evict("a");
		assertNextHolderSees();
		this.prices.put("b");
		this.prices.clear();
		assertNextHolderSees();
	}

	@Test
	void holderReadsItsOwnWrites() {
		try (LockLease lease = this.locks.acquire(LOCK)) {
			this.cache.put("a", "1");
			assertThat(redis.dbSize()).isOne();
			this.cache.clear();
			assertThat(this.cache.get("a")).isNull();
		}
	}

	@Test
	void writeThatACacheDefersToTheCommit() {
		new TransactionTemplate(new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")))
			.executeWithoutResult((status) -> {
				this.prices.put("a");
				assertThat(redis.dbSize()).isZero();
			});
		assertNextHolderSees("a");
	}

	@Test
	void futuresAndPublishersThatWriteOnAThreadOfTheClient() {
		this.prices.future("a").join();
		assertNextHolderSees("a");
		this.prices.mono("b").block();
		assertNextHolderSees("a", "b");
	}

	@Test
	void lockWithoutAThread() {
		this.locks.executeAsync(LOCK, (lease) -> CompletableFuture.runAsync(() -> this.cache.put("a", "1"))).join();
		assertNextHolderSees("a");
	}

	@Test
	@Tag("full")
	void managerInsideAnotherKeepsItsSettings() {
		RedisCache inner = (RedisCache) context.getBean(CompositeCacheManager.class).getCache("prices");
		try (LockLease lease = this.locks.acquire(LOCK)) {
			inner.put("a", "1");
		}
		assertNextHolderSees("a");
		assertThat(inner.getStatistics().getPuts()).isOne();
	}

	@Test
	@Tag("full")
	void switchLeavesTheCachesAlone() {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory", "distributed-lock.cache.await-writes=false")
			.withUserConfiguration(Caches.class)
			.run((off) -> assertThat(isTracked(off.getBean(CacheManager.class).getCache("prices"))).isFalse());
	}

	@Test
	void managersWithOneConnectionFactoryCountAsOneRedis() {
		Object connections = context.getBean(LettuceConnectionFactory.class);
		for (Cache each : List.of(this.cache, context.getBean(CompositeCacheManager.class).getCache("prices"))) {
			Object tracked = ReflectionTestUtils.getField(each.getNativeCache(), "asyncCacheWriter");
			assertThat(Proxy.getInvocationHandler(tracked)).extracting("redis").isSameAs(connections);
		}
	}

	private static boolean isTracked(Cache cache) {
		return ReflectionTestUtils.getField(cache.getNativeCache(), "asyncCacheWriter") instanceof Proxy;
	}

	private void assertNextHolderSees(String... keys) {
		try (LockLease lease = this.locks.acquire(LOCK)) {
			assertThat(redis.dbSize()).isEqualTo(keys.length);
			for (String key : keys) {
				assertThat(redis.cli("EXISTS", "prices::" + key)).hasToString("1");
			}
		}
	}

	@Configuration(proxyBeanMethods = false)
	@EnableCaching
	static class Caches {

		@Bean
		FaultProxy network() {
			return new FaultProxy(redis).roundTrip(Duration.ofMillis(100));
		}

		@Bean
		LettuceConnectionFactory connections(FaultProxy network) {
			return new LettuceConnectionFactory(network.host(), network.port());
		}

		@Bean
		@Primary
		RedisCacheManager transactionAware(LettuceConnectionFactory connections) {
			return RedisCacheManager.builder(connections).transactionAware().build();
		}

		@Bean
		CompositeCacheManager composite(LettuceConnectionFactory connections) {
			return new CompositeCacheManager(
					RedisCacheManager.builder(RedisCacheWriter.lockingRedisCacheWriter(connections))
						.enableStatistics()
						.build());
		}

	}

	static class Prices {

		@DistributedLock(name = "price")
		@CachePut("prices")
		String put(String key) {
			return "1";
		}

		@DistributedLock(name = "price")
		@CacheEvict("prices")
		void evict(String key) {
		}

		@DistributedLock(name = "price")
		@CacheEvict(cacheNames = "prices", allEntries = true)
		void clear() {
		}

		@DistributedLock(name = "price")
		@Cacheable("prices")
		CompletableFuture<String> future(String key) {
			return CompletableFuture.completedFuture("1");
		}

		@DistributedLock(name = "price")
		@Cacheable("prices")
		Mono<String> mono(String key) {
			return Mono.just("1");
		}

	}

}
