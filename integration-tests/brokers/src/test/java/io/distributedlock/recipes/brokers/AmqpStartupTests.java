package io.distributedlock.recipes.brokers;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.amqp.client.annotation.AmqpListener;
import org.springframework.amqp.client.config.AmqpDefaultConfiguration;
import org.springframework.amqp.client.config.EnableAmqp;
import org.springframework.amqp.client.config.MethodAmqpMessageListenerContainerFactory;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.mockito.Mockito.mock;

/**
 * Tests which containers of {@code @AmqpListener} prevent the startup. That annotation
 * needs Spring Boot 4.1.
 */
class AmqpStartupTests extends AbstractStartupTests {

	private final MethodAmqpMessageListenerContainerFactory factory = new MethodAmqpMessageListenerContainerFactory(
			mock());

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void lockWhoseFailureWouldStopTheConsumerIsRefused(boolean autoAccept) {
		assertRefused(with(Locked.class).withPropertyValues("accept=" + autoAccept), "its consumer would stop",
				"listener-setups.md#amqplistener", "both autoAccept = \"false\" and adviceChain = \"settle\"",
				"With autoAccept = \"false\" alone, the consumer still stops");
	}

	@Test
	void futureWhoseDuplicateWouldBeRequeuedIsRefused() {
		assertStarts(with(FutureWithOnceFor.class));
		this.factory.setDefaultRequeueRejected(true); // as in Spring Boot's factory
		assertRefused(with(FutureWithOnceFor.class), REQUEUED);
	}

	@ParameterizedTest
	@ValueSource(classes = { Settled.class, WithFuture.class, Unlocked.class })
	void listenerWhoseConsumerSurvivesStarts(Class<?> listener) {
		assertStarts(with(listener));
	}

	@Test
	void containerWithAnErrorHandlerStarts() {
		this.factory.setErrorHandler((_) -> {
		});
		assertStarts(with(Locked.class));
	}

	private ApplicationContextRunner with(Class<?> listener) {
		return this.runner.withUserConfiguration(Listeners.class, AmqpSettlement.class)
			.withBean(AmqpDefaultConfiguration.DEFAULT_AMQP_LISTENER_CONTAINER_FACTORY_BEAN_NAME,
					MethodAmqpMessageListenerContainerFactory.class, () -> this.factory)
			.withBean(listener);
	}

	@EnableAmqp
	static class Listeners {

	}

	static class Locked {

		@AmqpListener(addresses = "/queues/orders", autoStartup = "false", autoAccept = "${accept:true}")
		@DistributedLock(name = "order", key = "#id")
		void on(String id) {
		}

	}

	static class Settled {

		@AmqpListener(addresses = "/queues/orders", autoStartup = "false", autoAccept = "false", adviceChain = "settle")
		@DistributedLock(name = "order", key = "#id")
		void on(String id) {
		}

	}

	static class WithFuture {

		@AmqpListener(addresses = "/queues/orders", autoStartup = "false")
		@DistributedLock(name = "order", key = "#id")
		CompletableFuture<Void> on(String id) {
			return CompletableFuture.completedFuture(null);
		}

	}

	static class FutureWithOnceFor {

		@AmqpListener(addresses = "/queues/orders", autoStartup = "false")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		CompletableFuture<Void> on(String id) {
			return CompletableFuture.completedFuture(null);
		}

	}

	static class Unlocked {

		@AmqpListener(addresses = "/queues/orders", autoStartup = "false")
		void on(String id) {
		}

	}

}
