package io.distributedlock.recipes.brokers;

import io.distributedlock.recipes.brokers.RabbitStartupTests.Listeners;
import io.distributedlock.recipes.brokers.RabbitStartupTests.Once;
import io.distributedlock.recipes.brokers.RabbitStartupTests.WithFallback;
import io.distributedlock.recipes.brokers.RabbitStartupTests.WithFuture;
import io.distributedlock.recipes.brokers.RabbitStartupTests.WithoutOnceFor;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.amqp.rabbitmq.client.config.RabbitAmqpListenerContainerFactory;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.mockito.Mockito.mock;

/**
 * Tests which containers of {@code @RabbitListener} prevent the startup if they use AMQP
 * 1.0, which needs Spring Boot 4.
 */
class RabbitAmqpStartupTests extends AbstractStartupTests {

	private final RabbitAmqpListenerContainerFactory factory = new RabbitAmqpListenerContainerFactory(mock());

	RabbitAmqpStartupTests() {
		this.factory.setContainerCustomizer((container) -> container.setAutoStartup(false));
	}

	@ParameterizedTest
	@ValueSource(classes = { Once.class, WithFuture.class })
	void duplicateThatWouldBeRequeuedIsRefused(Class<?> listener) {
		assertRefused(with(listener), REQUEUED);
	}

	@ParameterizedTest
	@ValueSource(classes = { WithFallback.class, WithoutOnceFor.class })
	void listenerWhoseDuplicatesDoNotReachTheContainerStarts(Class<?> listener) {
		assertStarts(with(listener));
	}

	@Test
	void containerThatDoesNotRequeueStarts() {
		this.factory.setDefaultRequeueRejected(false);
		assertStarts(with(Once.class));
	}

	@Test
	void containerWithAnAdviceStarts() {
		this.factory.setAdviceChain((MethodInterceptor) (call) -> call.proceed());
		assertStarts(with(Once.class));
	}

	private ApplicationContextRunner with(Class<?> listener) {
		return this.runner.withUserConfiguration(Listeners.class)
			.withBean("rabbitListenerContainerFactory", RabbitAmqpListenerContainerFactory.class, () -> this.factory)
			.withBean(listener);
	}

}
