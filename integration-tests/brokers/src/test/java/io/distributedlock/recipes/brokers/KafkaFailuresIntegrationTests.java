package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockDeadlockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.recipes.brokers.KafkaListenerForms.Bookings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests how many attempts each kind of failure gets. Each listener fails in its own way
 * for record "1", and must then go on to record "2".
 */
@Timeout(600)
class KafkaFailuresIntegrationTests {

	private static final String TOPIC = "orders";

	private static final Map<String, Integer> ATTEMPTS = Map.of("bug", 10, "lost", 10, "duplicate", 10, "key", 10,
			"minHold", 10, "handler", 3, "processor", 3, "transaction", 10, "victim", 11);

	private final Bookings attempts = new Bookings();

	@Test
	@SuppressWarnings("unchecked")
	void onlyAMissingLockGetsMoreAttemptsThanWithoutTheLibrary(@TempDir Path directory) throws IOException {
		KafkaBroker broker = new KafkaBroker(directory);
		try (ConfigurableApplicationContext application = start(broker);
				LockLease _ = application.getBean(LockOperations.class).acquire(LockSpec.of("busy"))) {
			application.getBean(Service.class).once();
			for (String id : List.of("1", "2")) {
				application.getBean(KafkaTemplate.class).send(TOPIC, id.getBytes(StandardCharsets.UTF_8)).join();
			}
			AbstractContainerContract.await().untilAsserted(() -> ATTEMPTS.forEach(this::assertAttempts));
			AbstractContainerContract.await()
				.untilAsserted(() -> assertThat(this.attempts.of("committed")).containsExactly("2"));
		}
		finally {
			broker.stop();
		}
	}

	private void assertAttempts(String failure, int count) {
		assertThat(this.attempts.of(failure)).as(failure).endsWith("2").hasSize(count + 1);
	}

	private ConfigurableApplicationContext start(KafkaBroker broker) {
		return new SpringApplicationBuilder(AbstractContainerContract.Application.class, Factories.class, Service.class,
				Listeners.class)
			.web(WebApplicationType.NONE)
			.properties(broker.properties())
			.properties("distributed-lock.store=memory", "distributed-lock.wait-time=0",
					"spring.cloud.stream.function.autodetect=false")
			.initializers((context) -> context.getBeanFactory().registerSingleton("attempts", this.attempts))
			.run();
	}

	static class Factories {

		private final ConsumerFactory<Object, Object> consumers;

		private final DefaultKafkaProducerFactory<Object, Object> producers;

		Factories(ConsumerFactory<Object, Object> consumers, ProducerFactory<Object, Object> plain) {
			this.consumers = consumers;
			this.producers = new DefaultKafkaProducerFactory<>(plain.getConfigurationProperties());
			this.producers.setTransactionIdPrefix(TOPIC);
		}

		@Bean
		ConcurrentKafkaListenerContainerFactory<Object, Object> withHandler() {
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = factory();
			factory.setCommonErrorHandler(new DefaultErrorHandler(new FixedBackOff(0, 2)));
			return factory;
		}

		@Bean
		ConcurrentKafkaListenerContainerFactory<Object, Object> withProcessor() {
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = transacted();
			factory.setAfterRollbackProcessor(new DefaultAfterRollbackProcessor<>(new FixedBackOff(0, 2)));
			return factory;
		}

		@Bean
		ConcurrentKafkaListenerContainerFactory<Object, Object> transacted() {
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = factory();
			factory.getContainerProperties()
				.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(this.producers));
			return factory;
		}

		void sendInTransaction(String id) {
			new KafkaTemplate<>(this.producers).send("out", id.getBytes(StandardCharsets.UTF_8)).join();
		}

		private ConcurrentKafkaListenerContainerFactory<Object, Object> factory() {
			ConcurrentKafkaListenerContainerFactory<Object, Object> factory = new ConcurrentKafkaListenerContainerFactory<>();
			factory.setConsumerFactory(this.consumers);
			return factory;
		}

	}

	static class Service {

		@Autowired
		private LockTemplate locks;

		@DistributedLock(name = "busy")
		void busy() {
		}

		@DistributedLock(name = "busy", minHold = "1h")
		void throttled() {
		}

		@DistributedLock(name = "once", key = "'a'", onceFor = "1h")
		void once() {
		}

		@DistributedLock(name = "order", key = "#id")
		void order(String id) {
		}

		@DistributedLock(name = "lost")
		void lose() {
			LockLease lease = LockLease.ensureCurrent();
			this.locks.forceRelease(lease.key());
			AbstractContainerContract.await().until(() -> !lease.isHeld());
			LockLease.ensureCurrent();
		}

	}

	static class Listeners {

		@Autowired
		private Service service;

		@Autowired
		private Factories factories;

		@Autowired
		private Bookings attempts;

		@KafkaListener(id = "bug", topics = TOPIC)
		void bug(String id) {
			attempt("bug", id, () -> Integer.parseInt("x"));
		}

		@KafkaListener(id = "lost", topics = TOPIC)
		void lost(String id) {
			attempt("lost", id, this.service::lose);
		}

		@KafkaListener(id = "duplicate", topics = TOPIC)
		void duplicate(String id) {
			attempt("duplicate", id, this.service::once);
		}

		@KafkaListener(id = "key", topics = TOPIC)
		void key(String id) {
			attempt("key", id, () -> this.service.order(null));
		}

		@KafkaListener(id = "minHold", topics = TOPIC)
		void minHold(String id) {
			attempt("minHold", id, this.service::throttled);
		}

		@KafkaListener(id = "handler", topics = TOPIC, containerFactory = "withHandler")
		void handler(String id) {
			attempt("handler", id, this.service::busy);
		}

		@KafkaListener(id = "processor", topics = TOPIC, containerFactory = "withProcessor")
		void processor(String id) {
			attempt("processor", id, this.service::busy);
		}

		@KafkaListener(id = "transaction", topics = TOPIC, containerFactory = "transacted")
		void transaction(String id) {
			this.factories.sendInTransaction(id);
			attempt("transaction", id, () -> Integer.parseInt("x"));
		}

		@KafkaListener(id = "committed", topics = "out", properties = "isolation.level=read_committed")
		void committed(String id) {
			this.attempts.of("committed").add(id);
		}

		@KafkaListener(id = "victim", topics = TOPIC)
		void victim(String id) {
			attempt("victim", id, () -> {
				if (this.attempts.of("victim").size() <= 10) {
					throw new LockDeadlockException("a", Duration.ZERO, null, List.of(), List.of());
				}
			});
		}

		private void attempt(String failure, String id, Runnable work) {
			this.attempts.of(failure).add(id);
			if (id.equals("1")) {
				work.run();
			}
		}

	}

}
