package io.distributedlock.benchmarks.contestant;

import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;

import org.jspecify.annotations.Nullable;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * The {@code RedisLockRegistry} of Spring Integration.
 */
final class SpringIntegrationClient implements TimedLockClient {

	private static final String PREFIX = "lock";

	private final LettuceConnectionFactory connectionFactory;

	private final ExecutorService executor = Executors.newCachedThreadPool();

	private final @Nullable ThreadPoolTaskScheduler scheduler;

	private final RedisLockRegistry registry;

	SpringIntegrationClient(ClientSettings settings, RedisLockType type) {
		this.connectionFactory = settings.connectionFactory();
		this.scheduler = settings.renewed() ? scheduler() : null;
		this.registry = new RedisLockRegistry(this.connectionFactory, PREFIX, settings.ttl());
		this.registry.setRedisLockType(type);
		this.registry.setExecutor(this.executor);
		if (this.scheduler != null) {
			this.registry.setRenewalTaskScheduler(this.scheduler);
		}
	}

	private static ThreadPoolTaskScheduler scheduler() {
		ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
		scheduler.initialize();
		return scheduler;
	}

	@Override
	public Hold acquire(String key) {
		Lock lock = this.registry.obtain(key);
		lock.lock();
		return lock::unlock;
	}

	@Override
	public @Nullable Hold tryAcquire(String key) {
		Lock lock = this.registry.obtain(key);
		return lock.tryLock() ? lock::unlock : null;
	}

	@Override
	public @Nullable Hold tryAcquire(String key, Duration waitTime) throws InterruptedException {
		Lock lock = this.registry.obtain(key);
		return lock.tryLock(waitTime.toMillis(), TimeUnit.MILLISECONDS) ? lock::unlock : null;
	}

	@Override
	public void close() {
		if (this.scheduler != null) {
			this.scheduler.shutdown();
		}
		this.registry.destroy();
		this.executor.shutdown();
		this.connectionFactory.destroy();
	}

}
