package io.distributedlock.recipes.migration;

import java.io.IOException;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import redis.embedded.RedisServer;

import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/**
 * The Redis in which the old and the new locks of a test class are kept.
 */
class SharedRedis implements BeforeAllCallback, AfterAllCallback {

	private int port;

	private RedisServer server;

	private RedissonClient redisson;

	@Override
	public void beforeAll(ExtensionContext context) throws IOException {
		this.port = DatabaseServer.freePort();
		this.server = RedisServer.newRedisServer().bind("127.0.0.1").port(this.port).setting("save \"\"").build();
		this.server.start();
	}

	@Override
	public void afterAll(ExtensionContext context) throws IOException {
		try {
			if (this.redisson != null) {
				this.redisson.shutdown();
			}
		}
		finally {
			this.server.stop();
		}
	}

	RedissonClient redisson() {
		if (this.redisson == null) {
			Config config = new Config();
			config.useSingleServer()
				.setAddress("redis://127.0.0.1:" + this.port)
				.setConnectionMinimumIdleSize(1)
				.setTimeout(30_000);
			this.redisson = Redisson.create(config);
		}
		return this.redisson;
	}

	/**
	 * Return an instance with the starter, to which the test adds its beans before it
	 * calls {@code refresh()}.
	 */
	AnnotationConfigApplicationContext newInstance(String... properties) {
		AnnotationConfigApplicationContext instance = new AnnotationConfigApplicationContext();
		TestPropertyValues.of("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + this.port)
			.and("distributed-lock.response-timeout=20s", "distributed-lock.release-timeout=20s")
			.and(properties)
			.applyTo(instance);
		instance.register(AopAutoConfiguration.class, DataRedisAutoConfiguration.class,
				DistributedLockAutoConfiguration.class);
		return instance;
	}

}
