package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.file.Path;

import com.rabbitmq.stream.Address;
import com.rabbitmq.stream.Environment;
import com.rabbitmq.stream.OffsetSpecification;
import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.recipes.brokers.RabbitRemedyIntegrationTests.Correct;
import io.distributedlock.recipes.brokers.RabbitRemedyIntegrationTests.TextMessages;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.rabbit.stream.config.StreamRabbitListenerContainerFactory;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;

/**
 * Follows the remedy for a listener of a RabbitMQ stream.
 */
class RabbitStreamIntegrationTests extends AbstractRemedyTests {

	private static RabbitBroker broker;

	private static CachingConnectionFactory connections;

	private final RabbitTemplate rabbit = new RabbitTemplate(connections);

	@BeforeAll
	static void startBroker(@TempDir Path directory) throws IOException {
		broker = new RabbitBroker(directory);
		connections = new CachingConnectionFactory("127.0.0.1", broker.port());
	}

	@AfterAll
	static void stopBroker() {
		if (broker != null) {
			connections.destroy();
			broker.stop();
		}
	}

	@Override
	void configure(SpringApplicationBuilder application) {
		RabbitAdmin admin = new RabbitAdmin(connections);
		admin.declareQueue(QueueBuilder.durable(this.queue).stream().build());
		admin.declareQueue(QueueBuilder.durable(this.queue + "-other").build());
		application.properties(broker.properties()).sources(Correct.class, TextMessages.class, Streams.class);
	}

	@Override
	void send(String queue, String id) {
		this.rabbit.convertAndSend(queue, id);
	}

	@Override
	String receive(String queue) {
		return (String) this.rabbit.receiveAndConvert(queue);
	}

	@Test
	void busyMessageIsSkipped() {
		start(Plain.class);
		sendDuplicateAndBusyMessages("message");
		send(this.queue, "3");
		assertDone(TWICE, "3");
	}

	@Test
	void retriesKeepTheBusyMessage() {
		start(Retried.class);
		sendDuplicateAndBusyMessages("message");
		assertDone(TWICE, BUSY);
	}

	@EnableResilientMethods
	static class Streams {

		@Bean
		Environment rabbitStreamEnvironment() {
			Address address = new Address("127.0.0.1", broker.streamPort());
			return Environment.builder()
				.host(address.host())
				.port(address.port())
				.addressResolver((_) -> address)
				.build();
		}

		@Bean
		StreamRabbitListenerContainerFactory streams(Environment environment) {
			StreamRabbitListenerContainerFactory factory = new StreamRabbitListenerContainerFactory(environment);
			factory.setConsumerCustomizer((_, consumer) -> consumer.offset(OffsetSpecification.first()));
			return factory;
		}

	}

	static class Plain {

		@Autowired
		private Journal journal;

		@RabbitListener(queues = "${queue}", containerFactory = "streams")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void on(String id) {
			this.journal.add(id);
		}

	}

	static class Retried {

		@Autowired
		private Journal journal;

		@RabbitListener(queues = "${queue}", containerFactory = "streams")
		@Retryable(includes = { LockNotAcquiredException.class, LockStoreUnavailableException.class },
				excludes = DuplicateCallException.class, maxRetries = 60)
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void on(String id) {
			this.journal.add(id);
		}

	}

}
