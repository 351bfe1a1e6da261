package io.distributedlock.recipes.listener;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockFailure;
import io.distributedlock.LockFailureListener;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import redis.embedded.RedisServer;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.data.domain.Range;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.MapRecord;
import org.springframework.data.redis.connection.stream.PendingMessage;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.RecordId;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.StreamOperations;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.stream.StreamListener;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;
import org.springframework.data.redis.stream.StreamMessageListenerContainer.StreamMessageListenerContainerOptions;
import org.springframework.data.redis.stream.Subscription;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the manual's subscription to a Redis stream, beside a listener without a lock in
 * the same container.
 */
@Tag("full")
@Tag("boot-neutral")
class StreamSubscriptionsIntegrationTests {

	private static final String GROUP = "shop";

	private static final Consumer CONSUMER = Consumer.from(GROUP, "one");

	private static final StreamOffset<String> ORDERS = StreamOffset.create("orders", ReadOffset.lastConsumed());

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final Shop shop = new Shop();

	private final List<LockFailure> failures = new CopyOnWriteArrayList<>();

	private RedisServer redis;

	private StreamOperations<String, String, String> streams;

	private StreamMessageListenerContainer<String, MapRecord<String, String, String>> container;

	@BeforeEach
	void start() throws IOException {
		int port = DatabaseServer.freePort();
		this.redis = new RedisServer(port);
		this.redis.start();
		TestPropertyValues
			.of("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + port, "distributed-lock.wait-time=0",
					"distributed-lock.response-timeout=30s")
			.applyTo(this.context);
		this.context.registerBean(Shop.class, () -> this.shop);
		this.context.registerBean(LockFailureListener.class, () -> this.failures::add);
		this.context.register(Orders.class, RetriedOrders.class, Retries.class, DataRedisAutoConfiguration.class,
				DistributedLockAutoConfiguration.class);
		this.context.refresh();
		StringRedisTemplate template = this.context.getBean(StringRedisTemplate.class);
		this.streams = template.opsForStream();
		List.of("orders", "news").forEach((stream) -> this.streams.createGroup(stream, GROUP));
		this.container = StreamMessageListenerContainer.create(template.getRequiredConnectionFactory(),
				StreamMessageListenerContainerOptions.builder().pollTimeout(Duration.ofMillis(100)).build());
		this.container.receiveAutoAck(CONSUMER, StreamOffset.create("news", ReadOffset.lastConsumed()),
				(message) -> this.shop.done.add(message.getValue().get("id")));
		this.container.start();
	}

	@AfterEach
	void stop() throws IOException {
		this.container.stop();
		this.context.close();
		this.redis.stop();
	}

	@Test
	void busyLockEndsAPlainSubscription() {
		Subscription subscription = this.container.receive(CONSUMER, ORDERS, listener(Orders.class));
		sendWhileBusy("2");
		await().until(() -> !subscription.isActive());
	}

	@Test
	void busyMessageStaysPendingAndLaterOnesAreHandled() {
		StreamSubscriptions.subscribe(this.container, ORDERS, CONSUMER, listener(Orders.class));
		RecordId busy = sendWhileBusy("2");
		send("orders", "3");
		send("news", "sale");
		await().untilAsserted(() -> assertThat(this.shop.done).containsExactlyInAnyOrder("3", "sale"));
		await().untilAsserted(() -> assertThat(pending()).containsExactly(busy));

		this.streams.claim("orders", GROUP, "job", Duration.ZERO, busy).forEach(listener(Orders.class)::onMessage);
		assertThat(this.shop.done).endsWith("2");
		assertThat(pending()).isEmpty();
	}

	@Test
	void retriesLeaveOnlyADuplicatePending() {
		StreamSubscriptions.subscribe(this.container, ORDERS, CONSUMER, listener(RetriedOrders.class));
		sendWhileBusy("2");
		RecordId duplicate = send("orders", "2");
		send("orders", "3");
		await().untilAsserted(() -> assertThat(this.shop.done).containsExactly("2", "3"));
		await().untilAsserted(() -> assertThat(pending()).containsExactly(duplicate));
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void subscriptionOutlastsFailedReads(CapturedOutput output) {
		StringRedisTemplate keys = this.context.getBean(StringRedisTemplate.class);
		keys.rename("orders", "away");
		StreamSubscriptions.subscribe(this.container, ORDERS, CONSUMER, listener(Orders.class));
		await().untilAsserted(() -> assertThat(output).contains("A stream listener has failed", "NOGROUP"));
		keys.rename("away", "orders");
		send("orders", "1");
		await().untilAsserted(() -> assertThat(this.shop.done).containsExactly("1"));
	}

	private RecordId sendWhileBusy(String id) {
		try (LockLease _ = this.context.getBean(LockOperations.class).acquire(LockSpec.of("order", id))) {
			RecordId sent = send("orders", id);
			await().until(() -> !this.failures.isEmpty());
			return sent;
		}
	}

	private RecordId send(String stream, String id) {
		return this.streams.add(stream, Map.of("id", id));
	}

	private List<RecordId> pending() {
		return this.streams.pending("orders", GROUP, Range.unbounded(), 10).map(PendingMessage::getId).toList();
	}

	private OrderStream listener(Class<? extends OrderStream> type) {
		return this.context.getBean(type);
	}

	private static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofMinutes(1));
	}

	@EnableResilientMethods(proxyTargetClass = true)
	static class Retries {

	}

	static class Shop {

		final List<String> done = new CopyOnWriteArrayList<>();

		@Autowired
		private StringRedisTemplate redis;

		void book(MapRecord<String, String, String> message) {
			this.done.add(message.getValue().get("id"));
			this.redis.opsForStream().acknowledge(GROUP, message);
		}

	}

	interface OrderStream extends StreamListener<String, MapRecord<String, String, String>> {

	}

	static class Orders implements OrderStream {

		@Autowired
		private Shop shop;

		@Override
		@DistributedLock(name = "order", key = "#message.value['id']")
		public void onMessage(MapRecord<String, String, String> message) {
			this.shop.book(message);
		}

	}

	static class RetriedOrders implements OrderStream {

		@Autowired
		private Shop shop;

		@Override
		@Retryable(includes = { LockNotAcquiredException.class, LockStoreUnavailableException.class },
				excludes = DuplicateCallException.class, maxRetries = 60)
		@DistributedLock(name = "order", key = "#message.value['id']", onceFor = "1h")
		public void onMessage(MapRecord<String, String, String> message) {
			this.shop.book(message);
		}

	}

}
