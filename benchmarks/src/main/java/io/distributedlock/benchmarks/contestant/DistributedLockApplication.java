package io.distributedlock.benchmarks.contestant;

import io.distributedlock.DistributedLock;
import reactor.core.publisher.Mono;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/**
 * This library as most applications use it: {@link DistributedLock}, Actuator and default
 * settings.
 */
final class DistributedLockApplication implements LockedCalls, ReactiveCalls {

	private final ConfigurableApplicationContext application;

	private final Orders orders;

	DistributedLockApplication(ClientSettings settings) {
		this.application = Applications.withActuator(Beans.class, settings.redisProperties());
		this.orders = this.application.getBean(Orders.class);
	}

	@Override
	public void call(String key, Runnable body) {
		this.orders.pay(key, body);
	}

	@Override
	public void callJoined(String day, String room, Runnable body) {
		this.orders.book(day, room, body);
	}

	@Override
	public void callOnce(String key, Runnable body) {
		this.orders.place(key, body);
	}

	@Override
	public Mono<String> callReactive(String key, Mono<String> body) {
		return this.orders.payReactive(key, body);
	}

	@Override
	public void close() {
		Applications.closeObserved(this.application, "distributed.lock.hold");
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	@Import(Orders.class)
	static class Beans {

	}

	static class Orders {

		@DistributedLock(name = "order", key = "#orderId")
		void pay(String orderId, Runnable body) {
			body.run();
		}

		@DistributedLock(name = "order", key = "#orderId")
		Mono<String> payReactive(String orderId, Mono<String> body) {
			return body;
		}

		@DistributedLock(name = "cart", key = "#cartId", onceFor = "10s")
		void place(String cartId, Runnable body) {
			body.run();
		}

		@DistributedLock(name = "room", key = "#day + '-' + #room")
		void book(String day, String room, Runnable body) {
			body.run();
		}

	}

}
