package io.distributedlock.recipes.brokers;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

import io.distributedlock.DistributedLock;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.kafka.transaction.KafkaTransactionManager;

/**
 * Listeners of each form for {@code ${topic}}, without any error handling. Each has a
 * consumer group and locks of its own.
 */
@Configuration(proxyBeanMethods = false)
class KafkaListenerForms {

	static final List<String> LOCKED = List.of("record", "called", "batch", "bean", "transaction", "transaction-batch",
			"future");

	static final String UNLOCKED = "unlocked";

	@Bean
	ConcurrentKafkaListenerContainerFactory<Object, Object> own(ConsumerFactory<Object, Object> consumers) {
		ConcurrentKafkaListenerContainerFactory<Object, Object> factory = new ConcurrentKafkaListenerContainerFactory<>();
		factory.setConsumerFactory(consumers);
		return factory;
	}

	@Bean
	ConcurrentKafkaListenerContainerFactory<Object, Object> transacted(ConsumerFactory<Object, Object> consumers,
			ProducerFactory<Object, Object> plain, @Value("${topic}") String topic) {
		DefaultKafkaProducerFactory<Object, Object> producers = new DefaultKafkaProducerFactory<>(
				plain.getConfigurationProperties());
		producers.setTransactionIdPrefix(topic);
		ConcurrentKafkaListenerContainerFactory<Object, Object> factory = own(consumers);
		factory.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
		return factory;
	}

	@Bean
	KafkaMessageListenerContainer<Object, Object> container(ConsumerFactory<Object, Object> consumers, Service service,
			@Value("${topic}") String topic) {
		ContainerProperties properties = new ContainerProperties(topic);
		properties.setGroupId(topic + "-bean");
		properties.setMessageListener(
				(MessageListener<Object, byte[]>) (record) -> service.book("bean", text(record.value())));
		return new KafkaMessageListenerContainer<>(consumers, properties);
	}

	@Bean
	Service service() {
		return new Service();
	}

	@Bean
	Listeners listeners() {
		return new Listeners();
	}

	private static String text(byte[] value) {
		return new String(value, StandardCharsets.UTF_8);
	}

	/**
	 * The records that each form has processed.
	 */
	public static class Bookings {

		final Map<String, Integer> attempts = new ConcurrentHashMap<>();

		private final Map<String, List<String>> records = new ConcurrentHashMap<>();

		List<String> of(String form) {
			return this.records.computeIfAbsent(form, (_) -> new CopyOnWriteArrayList<>());
		}

		/**
		 * Count an attempt to get a lock, and return its key.
		 */
		public String attempt(String form, String id) {
			String key = form + "-" + id;
			this.attempts.merge(key, 1, Integer::sum);
			return key;
		}

	}

	static class Service {

		@Autowired
		private Bookings bookings;

		@DistributedLock(name = "order", key = "@bookings.attempt(#form, #id)")
		void book(String form, String id) {
			this.bookings.of(form).add(id);
		}

		@DistributedLock(name = "order", key = "@bookings.attempt(#form, #id)")
		CompletableFuture<Void> bookLater(String form, String id) {
			return CompletableFuture.runAsync(() -> this.bookings.of(form).add(id));
		}

	}

	static class Listeners {

		@Autowired
		private Service service;

		@Autowired
		private Bookings bookings;

		@KafkaListener(topics = "${topic}", groupId = "${topic}-record")
		@DistributedLock(name = "order", key = "@bookings.attempt('record', #id)")
		void record(String id) {
			this.bookings.of("record").add(id);
		}

		@KafkaListener(topics = "${topic}", groupId = "${topic}-called", containerFactory = "own")
		void called(String id) {
			this.service.book("called", id);
		}

		@KafkaListener(topics = "${topic}", groupId = "${topic}-batch", batch = "true", clientIdPrefix = "second",
				properties = "heartbeat.interval.ms=500")
		// Its client ID comes first, so it takes the partition when it joins
		@KafkaListener(id = "rival", topics = "${topic}", groupId = "${topic}-batch", batch = "true",
				clientIdPrefix = "first", autoStartup = "false")
		void batch(List<byte[]> ids) {
			ids.forEach((id) -> this.service.book("batch", text(id)));
		}

		@KafkaListener(topics = "${topic}", groupId = "${topic}-transaction", containerFactory = "transacted")
		void transaction(String id) {
			this.service.book("transaction", id);
		}

		@KafkaListener(topics = "${topic}", groupId = "${topic}-transaction-batch", containerFactory = "transacted",
				batch = "true")
		void transactionBatch(List<byte[]> ids) {
			ids.forEach((id) -> this.service.book("transaction-batch", text(id)));
		}

		/**
		 * The manual's remedy for a listener that returned the future.
		 */
		@KafkaListener(topics = "${topic}", groupId = "${topic}-future")
		void future(String id) {
			this.service.bookLater("future", id).join();
		}

		@KafkaListener(topics = "${topic}", groupId = "${topic}-unlocked")
		void unlocked(String id) {
			this.bookings.of(UNLOCKED).add(id);
		}

	}

}
