package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

import io.distributedlock.engine.LockTemplate;
import io.distributedlock.recipes.brokers.KafkaListenerForms.Bookings;
import io.lettuce.core.KillArgs;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.sync.RedisCommands;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import redis.embedded.RedisServer;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.MessageListenerContainer;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that {@link KafkaListenerForms} keep a record for more than Spring's ten attempts
 * while it lacks a lock, and that the listener without a lock goes on meanwhile.
 */
@Timeout(600)
class KafkaRetriesIntegrationTests {

	private static final int ATTEMPTS = 11;

	private static KafkaBroker broker;

	private final String topic = "orders-" + UUID.randomUUID();

	private final Bookings bookings = new Bookings();

	private RedisServer server;

	private RedisClient client;

	private RedisCommands<String, String> redis;

	private ConfigurableApplicationContext application;

	@BeforeAll
	static void startBroker(@TempDir Path directory) throws IOException {
		broker = new KafkaBroker(directory);
	}

	@AfterAll
	static void stopBroker() {
		broker.stop();
	}

	@BeforeEach
	void start() throws IOException {
		int port = Broker.freePort();
		this.server = RedisServer.newRedisServer().bind("127.0.0.1").port(port).setting("save \"\"").build();
		this.server.start();
		this.client = RedisClient.create(RedisURI.create("127.0.0.1", port));
		this.redis = this.client.connect().sync();
		startApplication();
		send("0");
		assertBooked("0");
	}

	@AfterEach
	void stop() throws IOException {
		this.application.close();
		this.client.shutdown();
		this.server.stop();
	}

	@Test
	void recordOutlastsABusyLockAndARestart() {
		holdLocks();
		sendAndAwaitAttempts(ATTEMPTS);
		this.application.close();
		this.redis.flushall();
		startApplication();
		assertBooked("0", "1", "2");
	}

	@Test
	void recordOutlastsAnOutage() throws IOException {
		this.server.stop();
		sendAndAwaitAttempts(ATTEMPTS);
		this.server.start();
		assertBooked("0", "1", "2");
	}

	@Test
	void recordOutlastsARefusedPassword() {
		this.redis.configSet("requirepass", "changed");
		this.redis.clientKill(KillArgs.Builder.typeNormal());
		sendAndAwaitAttempts(ATTEMPTS);
		this.redis.configSet("requirepass", "");
		assertBooked("0", "1", "2");
	}

	@Test
	void recordOutlastsLocksThatStopBeforeTheContainer() {
		LockTemplate locks = this.application.getBean(LockTemplate.class);
		locks.stop();
		sendAndAwaitAttempts(ATTEMPTS);
		locks.start();
		assertBooked("0", "1", "2");
	}

	@Test
	void batchRunsOnceAfterARebalance() {
		holdLocks();
		sendAndAwaitAttempts(2);
		MessageListenerContainer rival = this.application.getBean(KafkaListenerEndpointRegistry.class)
			.getListenerContainer("rival");
		rival.start();
		AbstractContainerContract.await().until(() -> !rival.getAssignedPartitions().isEmpty());
		this.redis.flushall();
		assertBooked("0", "1", "2");
	}

	private void startApplication() {
		this.application = new SpringApplicationBuilder(AbstractContainerContract.Application.class,
				KafkaListenerForms.class)
			.web(WebApplicationType.NONE)
			.properties(broker.properties())
			.properties("topic=" + this.topic, "spring.data.redis.host=127.0.0.1",
					"spring.data.redis.port=" + this.server.ports().get(0), "distributed-lock.wait-time=100ms",
					"spring.cloud.stream.function.autodetect=false")
			.initializers((context) -> context.getBeanFactory().registerSingleton("bookings", this.bookings))
			.run();
	}

	private void holdLocks() {
		KafkaListenerForms.LOCKED.forEach(
				(form) -> this.redis.set("lock:{order::" + form + "-1}", "dead-consumer", SetArgs.Builder.ex(3600)));
	}

	private void sendAndAwaitAttempts(int attempts) {
		send("1");
		send("2");
		AbstractContainerContract.await().untilAsserted(() -> {
			assertThat(this.bookings.of(KafkaListenerForms.UNLOCKED)).containsExactly("0", "1", "2");
			assertThat(KafkaListenerForms.LOCKED)
				.allMatch((form) -> this.bookings.attempts.getOrDefault(form + "-1", 0) >= attempts);
		});
	}

	@SuppressWarnings("unchecked")
	private void send(String id) {
		this.application.getBean(KafkaTemplate.class).send(this.topic, id.getBytes(StandardCharsets.UTF_8)).join();
	}

	private void assertBooked(String... ids) {
		AbstractContainerContract.await()
			.untilAsserted(() -> assertThat(KafkaListenerForms.LOCKED)
				.allSatisfy((form) -> assertThat(this.bookings.of(form)).as(form).isEqualTo(List.of(ids))));
	}

}
