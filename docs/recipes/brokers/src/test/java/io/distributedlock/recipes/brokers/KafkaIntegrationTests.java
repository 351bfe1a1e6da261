package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the manual's settings for the containers of Kafka.
 */
class KafkaIntegrationTests {

	private static Broker broker;

	@BeforeAll
	static void startBroker(@TempDir Path directory) throws IOException {
		broker = new KafkaBroker(directory);
	}

	@AfterAll
	static void stopBroker() {
		broker.stop();
	}

	@Test
	void onlyACommittedTransactionMakesARecordADuplicate() {
		try (ConfigurableApplicationContext application = new SpringApplicationBuilder(
				AbstractContainerContract.Application.class, KafkaTransactions.class, Payments.class, Ledger.class)
			.web(WebApplicationType.NONE)
			.properties(broker.properties())
			.properties("distributed-lock.store=memory", "spring.kafka.producer.transaction-id-prefix=payments-",
					"spring.cloud.stream.function.autodetect=false")
			.run()) {
			TransactionTemplate kafka = new TransactionTemplate(application.getBean(KafkaTransactionManager.class));
			Payments payments = application.getBean(Payments.class);
			PaymentEvent event = new PaymentEvent("7");
			kafka.executeWithoutResult((transaction) -> {
				payments.accept(event);
				transaction.setRollbackOnly();
			});
			kafka.executeWithoutResult((transaction) -> payments.accept(event));
			assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> payments.accept(event));
			assertThat(application.getBean(Ledger.class).booked).containsExactly("7", "7");
		}
	}

	abstract static class AbstractKafkaContract extends AbstractContainerContract {

		@Override
		@SuppressWarnings("unchecked")
		void send(ConfigurableApplicationContext application, String id) {
			byte[] value = payload(id).getBytes(StandardCharsets.UTF_8);
			application.getBean(KafkaTemplate.class).send(this.destination, value).join();
		}

		String payload(String id) {
			return id;
		}

	}

	@Nested
	class WithErrorHandler extends AbstractKafkaContract {

		@Override
		Class<?> listener() {
			return Listener.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties()).sources(KafkaErrors.class);
		}

	}

	@Nested
	class WithRetryTopics extends AbstractKafkaContract {

		@Override
		Class<?> listener() {
			return RetryingListener.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties()).sources(RetryTopics.class);
		}

	}

	@Nested
	class WithBinder extends AbstractKafkaContract {

		@Override
		Class<?> listener() {
			return Payments.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties()).sources(KafkaErrors.class).profiles("kafka-binder");
		}

		@Override
		String payload(String id) {
			return "{\"id\":\"" + id + "\"}";
		}

	}

	static class Listener {

		@Autowired
		private Ledger ledger;

		@KafkaListener(topics = "${destination}", groupId = "${destination}")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void onPayment(String id) {
			this.ledger.book(new PaymentEvent(id));
		}

	}

	static class RetryingListener {

		@Autowired
		private Ledger ledger;

		@RetryableTopic(exclude = DuplicateCallException.class)
		@KafkaListener(topics = "${destination}", groupId = "${destination}")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void onPayment(String id) {
			this.ledger.book(new PaymentEvent(id));
		}

	}

}
