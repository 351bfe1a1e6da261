package io.distributedlock.recipes.shutdown;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CopyOnWriteArrayList;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.recipes.RecipesDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.embedded.RedisServer;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Follows the manual's advice for Spring Boot's Redis indicator, in an application that
 * also listens to a Redis stream. A short {@code spring.data.redis.timeout} would stop
 * that listener for good.
 */
@Tag("full")
@Tag("boot-neutral")
class HealthIntegrationTests {

	private static final String ADVICE = "management.health.redis.enabled=false";

	/**
	 * Less than the 60 seconds for which Spring Boot's indicator hangs.
	 */
	private static final Duration PATIENCE = Duration.ofSeconds(45);

	private RedisServer redis;

	private ConfigurableApplicationContext context;

	@BeforeEach
	void start() throws IOException {
		assertThat(RecipesDocument.DOCS.resolve("operations/health.md")).content()
			.contains("makes `/actuator/health` hang for 60 seconds. Turn it off with `" + ADVICE + "`.")
			.doesNotContain("spring.data.redis.timeout");
		int port = DatabaseServer.freePort();
		this.redis = RedisServer.newRedisServer().bind("127.0.0.1").port(port).setting("save \"\"").build();
		this.redis.start();
		this.context = new SpringApplicationBuilder(Application.class).run("--" + ADVICE, "--server.address=127.0.0.1",
				"--server.port=0", "--spring.data.redis.host=127.0.0.1", "--spring.data.redis.port=" + port);
	}

	@AfterEach
	void stop() throws IOException {
		try {
			if (this.context != null) {
				this.context.close();
			}
		}
		finally {
			if (this.redis != null) {
				this.redis.stop();
			}
		}
	}

	@Test
	void idleStreamListenerKeepsWorkingAndHealthReportsAnOutageWithoutHanging() throws Exception {
		assertThat(orderAfterAnIdlePoll("7")).containsExactly("7");
		await().atMost(PATIENCE).until(() -> healthStatus() == 200);
		this.redis.stop();
		assertThat(healthStatus()).isEqualTo(503);
	}

	private List<String> orderAfterAnIdlePoll(String id) {
		StringRedisTemplate template = this.context.getBean(StringRedisTemplate.class);
		template.opsForStream().createGroup("orders", "shop");
		List<String> handled = new CopyOnWriteArrayList<>();
		var listeners = StreamMessageListenerContainer.create(template.getRequiredConnectionFactory());
		listeners.receiveAutoAck(Consumer.from("shop", "first"),
				StreamOffset.create("orders", ReadOffset.lastConsumed()),
				(order) -> handled.add(order.getValue().get("id")));
		listeners.start();
		try {
			await().atMost(PATIENCE).until(() -> polls(template) >= 2);
			template.opsForStream().add("orders", Map.of("id", id));
			await().atMost(PATIENCE).until(() -> !handled.isEmpty());
			return handled;
		}
		finally {
			listeners.stop();
		}
	}

	private static int polls(StringRedisTemplate template) {
		String statistics = template
			.execute((RedisCallback<Properties>) (connection) -> connection.serverCommands().info("commandstats"))
			.getProperty("cmdstat_xreadgroup", "calls=0");
		return Integer.parseInt(statistics.split("[=,]")[1]);
	}

	private int healthStatus() throws IOException, InterruptedException {
		String port = this.context.getEnvironment().getRequiredProperty("local.server.port");
		HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/actuator/health"))
			.timeout(PATIENCE)
			.build();
		try (HttpClient client = HttpClient.newHttpClient()) {
			return client.send(request, BodyHandlers.discarding()).statusCode();
		}
	}

	@EnableAutoConfiguration(exclude = DataSourceAutoConfiguration.class)
	static class Application {

	}

}
