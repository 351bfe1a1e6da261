package io.distributedlock.benchmarks.contestant;

import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * ShedLock's annotation in an application with Actuator, which observes its Redis
 * commands. This version of ShedLock has no meters of its own.
 */
final class ShedLockApplication implements LockedCalls {

	private final ConfigurableApplicationContext application;

	private final Orders orders;

	ShedLockApplication(ClientSettings settings) {
		this.application = Applications.ofPeer(Beans.class, settings);
		this.orders = this.application.getBean(Orders.class);
	}

	@Override
	public void call(String key, Runnable body) {
		this.orders.pay(key, body);
	}

	@Override
	public void close() {
		Applications.closeObserved(this.application, "lettuce");
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@EnableSchedulerLock(defaultLockAtMostFor = "30s")
	@Import(Orders.class)
	static class Beans {

		@Bean
		LockProvider lockProvider(RedisConnectionFactory connectionFactory) {
			return new RedisLockProvider(connectionFactory);
		}

	}

	static class Orders {

		@SchedulerLock(name = "order-#{#orderId}")
		void pay(String orderId, Runnable body) {
			body.run();
		}

	}

}
