package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

import io.distributedlock.DistributedLock;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.amqp.core.MessageBuilder;
import org.springframework.amqp.rabbit.annotation.Queue;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Tests the manual's settings for the containers of RabbitMQ.
 */
class RabbitIntegrationTests {

	private static Broker broker;

	@BeforeAll
	static void startBroker(@TempDir Path directory) throws IOException {
		broker = new RabbitBroker(directory);
	}

	@AfterAll
	static void stopBroker() {
		if (broker != null) {
			broker.stop();
		}
	}

	@Nested
	class WithRetry extends AbstractContainerContract {

		@Override
		Class<?> listener() {
			return Listener.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties())
				.properties("spring.rabbitmq.listener.simple.retry.enabled=true")
				.sources(RabbitErrors.class);
		}

		@Override
		void send(ConfigurableApplicationContext application, String id) {
			application.getBean(RabbitTemplate.class).convertAndSend(this.destination, id);
		}

		/**
		 * The recoverer is asked only after the container's own attempts.
		 */
		@Override
		int attemptsForADuplicate() {
			return 4;
		}

	}

	@Nested
	class WithBinder extends AbstractContainerContract {

		@Override
		Class<?> listener() {
			return Payments.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties()).profiles("rabbit-binder");
		}

		@Override
		void send(ConfigurableApplicationContext application, String id) {
			byte[] json = ("{\"id\":\"" + id + "\"}").getBytes(StandardCharsets.UTF_8);
			application.getBean(RabbitTemplate.class)
				.send(this.destination, "", MessageBuilder.withBody(json).setContentType("application/json").build());
		}

	}

	static class Listener {

		@Autowired
		private Ledger ledger;

		@RabbitListener(queuesToDeclare = @Queue("${destination}"))
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void onPayment(String id) {
			this.ledger.book(new PaymentEvent(id));
		}

	}

}
