package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the manual's settings for the containers of Kafka.
 */
class KafkaIntegrationTests {

	private static KafkaBroker broker;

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
				AbstractContainerContract.Application.class, KafkaTransactions.class, Orders.class, Ledger.class)
			.web(WebApplicationType.NONE)
			.properties(broker.properties())
			.properties("distributed-lock.store=memory", "spring.kafka.producer.transaction-id-prefix=orders-",
					"spring.cloud.stream.function.autodetect=false")
			.run()) {
			TransactionTemplate kafka = new TransactionTemplate(application.getBean(KafkaTransactionManager.class));
			Orders orders = application.getBean(Orders.class);
			OrderEvent event = new OrderEvent("7");
			kafka.executeWithoutResult((transaction) -> {
				orders.accept(event);
				transaction.setRollbackOnly();
			});
			kafka.executeWithoutResult((transaction) -> orders.accept(event));
			assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> orders.accept(event));
			assertThat(application.getBean(Ledger.class).booked).containsExactly("7", "7");
		}
	}

	@Test
	@SuppressWarnings("unchecked")
	void batchWhoseElementsDropDuplicatesIsCompletedAfterABusyLock() {
		try (ConfigurableApplicationContext application = new SpringApplicationBuilder(
				AbstractContainerContract.Application.class, KafkaErrors.class, BatchListener.class, Element.class,
				Ledger.class)
			.web(WebApplicationType.NONE)
			.properties(broker.properties())
			.properties("distributed-lock.store=memory", "distributed-lock.wait-time=0",
					"spring.cloud.stream.function.autodetect=false")
			.run()) {
			List<String> ids = List.of("1", "2", "3", "4", "5");
			ids.forEach((id) -> application.getBean(KafkaTemplate.class)
				.send("batches", id.getBytes(StandardCharsets.UTF_8))
				.join());
			Ledger ledger = application.getBean(Ledger.class);
			ledger.beforeBooking = () -> {
				if (ledger.booked.size() == 1) {
					application.getBean(LockOperations.class)
						.throttle(LockSpec.of("message", 3), Duration.ofSeconds(3));
				}
			};
			application.getBean(KafkaListenerEndpointRegistry.class).getListenerContainer("batches").start();
			AbstractContainerContract.await().untilAsserted(() -> assertThat(ledger.booked).isEqualTo(ids));
		}
	}

	@Test
	@SuppressWarnings("unchecked")
	void ownFactoryUsesTheHandlerThatItIsGiven() {
		try (ConfigurableApplicationContext application = new SpringApplicationBuilder(
				AbstractContainerContract.Application.class, KafkaErrors.class, OwnFactory.class, Ledger.class)
			.web(WebApplicationType.NONE)
			.properties(broker.properties())
			.properties("distributed-lock.store=memory", "spring.cloud.stream.function.autodetect=false")
			.run()) {
			application.getBean(KafkaTemplate.class)
				.send("own", Ledger.INVALID.getBytes(StandardCharsets.UTF_8))
				.join();
			List<String> booked = application.getBean(Ledger.class).booked;
			AbstractContainerContract.await().untilAsserted(() -> assertThat(booked).containsExactly("dead"));
		}
	}

	abstract static class AbstractKafkaContract extends AbstractContainerContract {

		@Override
		@SuppressWarnings("unchecked")
		void send(ConfigurableApplicationContext application, String id) {
			byte[] value = payload(id).getBytes(StandardCharsets.UTF_8);
			application.getBean(KafkaTemplate.class).send(this.destination, value).join();
		}

		@Override
		int attemptsForOtherFailures() {
			return 10;
		}

		String payload(String id) {
			return id;
		}

	}

	/**
	 * What a container with the manual's {@code deadLetters} must also do.
	 */
	abstract static class AbstractDeadLetterContract extends AbstractKafkaContract {

		private static final String SIZE_LIMIT = "max.message.bytes";

		private final String deadLetters = this.destination + "-dlt";

		@Test
		@SuppressWarnings("unchecked")
		void failedRecordIsPublishedToATopicWithFewerPartitions() throws Exception {
			this.application.close();
			String source = this.destination + "-partitioned";
			try (Admin admin = admin()) {
				admin.createTopics(List.of(topic(source, 2), topic(source + "-dlt", 1))).all().get();
			}
			startApplication("--destination=" + source,
					"--spring.cloud.stream.bindings.book-in-0.destination=" + source);
			for (String id : List.of(Ledger.INVALID, "7")) {
				byte[] value = payload(id).getBytes(StandardCharsets.UTF_8);
				this.application.getBean(KafkaTemplate.class).send(source, 1, null, value).join();
			}
			assertBooked("7");
			assertInvalidRecordIsIn(source + "-dlt");
		}

		@Test
		void recordOutlastsARefusedDeadLetterAndARestart() throws Exception {
			try (Admin admin = admin()) {
				// Too small for a dead letter, but not for the marker of a transaction
				admin.createTopics(List.of(topic(this.deadLetters, 1).configs(Map.of(SIZE_LIMIT, "200")))).all().get();
				send(this.application, Ledger.INVALID);
				send(this.application, "7");
				awaitAttempts(IllegalArgumentException.class);
				this.application.close();
				assertThat(this.ledger.booked).isEmpty();
				ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, this.deadLetters);
				AlterConfigOp noLimit = new AlterConfigOp(new ConfigEntry(SIZE_LIMIT, ""), AlterConfigOp.OpType.DELETE);
				admin.incrementalAlterConfigs(Map.of(topic, List.of(noLimit))).all().get();
			}
			startApplication();
			assertBooked("7");
			assertInvalidRecordIsIn(this.deadLetters);
		}

		private void assertInvalidRecordIsIn(String topic) {
			Map<String, Object> settings = Map.of("bootstrap.servers", broker.address(), "auto.offset.reset",
					"earliest", "isolation.level", "read_committed");
			StringDeserializer text = new StringDeserializer();
			try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, text, text)) {
				consumer.assign(List.of(new TopicPartition(topic, 0)));
				List<String> values = new ArrayList<>();
				await().untilAsserted(() -> {
					consumer.poll(Duration.ofMillis(100)).forEach((record) -> values.add(record.value()));
					assertThat(values).containsExactly(payload(Ledger.INVALID));
				});
			}
		}

		private static Admin admin() {
			return Admin.create(Map.of("bootstrap.servers", broker.address()));
		}

		private static NewTopic topic(String name, int partitions) {
			return new NewTopic(name, partitions, (short) 1);
		}

	}

	@Nested
	class WithErrorHandler extends AbstractDeadLetterContract {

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
	class WithTransactions extends AbstractDeadLetterContract {

		@Test
		void messageOutlastsLocksThatAreLostBeforeTheCommit() {
			this.ledger.beforeBooking = () -> {
				if (this.ledger.booked.size() < ATTEMPTS) {
					loseLock();
				}
			};
			send(this.application, "7");
			await().untilAsserted(() -> assertThat(this.ledger.booked).hasSize(ATTEMPTS + 1));
		}

		@Test
		void transactionOfAMessageThatIsGivenUpDoesNotCommit() {
			AtomicInteger commits = new AtomicInteger();
			this.ledger.beforeBooking = () -> TransactionSynchronizationManager
				.registerSynchronization(new TransactionSynchronization() {
					@Override
					public void afterCommit() {
						commits.incrementAndGet();
					}
				});
			send(this.application, Ledger.INVALID);
			send(this.application, "7");
			assertBooked("7");
			this.application.close();
			assertThat(commits).hasValue(1);
		}

		@Override
		Class<?> listener() {
			return Listener.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties())
				.properties("spring.kafka.producer.transaction-id-prefix=" + this.destination,
						"spring.kafka.template.allow-non-transactional=true")
				.sources(KafkaTransactions.class, KafkaRollbacks.class);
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

		@Override
		int attemptsForOtherFailures() {
			return 3;
		}

	}

	@Nested
	class WithBinder extends AbstractDeadLetterContract {

		@Override
		Class<?> listener() {
			return Orders.class;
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

	@Nested
	class WithTransactionalBinder extends AbstractKafkaContract {

		@Override
		Class<?> listener() {
			return Orders.class;
		}

		@Override
		void configure(SpringApplicationBuilder application) {
			application.properties(broker.properties())
				.properties("spring.cloud.stream.kafka.binder.transaction.transaction-id-prefix=" + this.destination,
						"spring.cloud.stream.kafka.binder.required-acks=all",
						"distributed-lock.locks.message.once-for=0")
				.profiles("retry-in-place");
		}

		/**
		 * The manual advises against {@code onceFor} in this binder.
		 */
		@Override
		String[] bookingsOfADuplicate() {
			return new String[] { "7", "7", "8" };
		}

		@Override
		int attemptsForADuplicate() {
			return 0;
		}

		@Override
		String payload(String id) {
			return "{\"id\":\"" + id + "\"}";
		}

		@Override
		int attemptsForOtherFailures() {
			return 1;
		}

	}

	static class Listener {

		@Autowired
		private Ledger ledger;

		@KafkaListener(topics = "${destination}", groupId = "${destination}")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void onOrder(String id) {
			this.ledger.book(new OrderEvent(id));
		}

	}

	static class OwnFactory {

		@Autowired
		private Ledger ledger;

		@Bean
		static ConcurrentKafkaListenerContainerFactory<Object, Object> own(ConsumerFactory<Object, Object> consumers,
				DefaultErrorHandler errorHandler) {
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = new ConcurrentKafkaListenerContainerFactory<>();
			factory.setConsumerFactory(consumers);
			factory.setCommonErrorHandler(errorHandler);
			return factory;
		}

		@KafkaListener(id = "own", topics = "own", containerFactory = "own")
		@DistributedLock(name = "message", key = "#id")
		void onOrder(String id) {
			this.ledger.book(new OrderEvent(id));
		}

		@KafkaListener(id = "own-dlt", topics = "own-dlt")
		void onDeadLetter(String id) {
			this.ledger.book(new OrderEvent("dead"));
		}

	}

	static class BatchListener {

		@Autowired
		private Element element;

		@KafkaListener(id = "batches", topics = "batches", batch = "true", autoStartup = "false")
		void onOrders(List<byte[]> ids) {
			ids.forEach((id) -> this.element.book(new String(id, StandardCharsets.UTF_8)));
		}

	}

	static class Element {

		@Autowired
		private Ledger ledger;

		@DistributedLock(name = "message", key = "#id", onceFor = "1h", onContention = OnContention.FALLBACK,
				fallback = "dropDuplicate")
		void book(String id) {
			this.ledger.book(new OrderEvent(id));
		}

		void dropDuplicate(String id, LockNotAcquiredException reason) {
			if (!(reason instanceof DuplicateCallException)) {
				throw reason;
			}
		}

	}

	static class RetryingListener {

		@Autowired
		private Ledger ledger;

		@RetryableTopic(exclude = DuplicateCallException.class)
		@KafkaListener(topics = "${destination}", groupId = "${destination}")
		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void onOrder(String id) {
			this.ledger.book(new OrderEvent(id));
		}

	}

}
