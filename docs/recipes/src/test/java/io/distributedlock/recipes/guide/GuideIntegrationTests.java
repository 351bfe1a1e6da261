package io.distributedlock.recipes.guide;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.recipes.RecipesDocument;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.embedded.RedisServer;

import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.core.StringRedisTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the guide with two instances, which are configured with its YAML.
 */
@Tag("full")
class GuideIntegrationTests {

	private static final Pattern YAML = Pattern.compile("```yaml\n(.*?)```", Pattern.DOTALL);

	private final HttpClient http = HttpClient.newHttpClient();

	@Test
	void twoInstancesChargeAnOrderOnce(@TempDir Path directory) throws Exception {
		Path settings = Files.writeString(directory.resolve("application.yml"),
				YAML.matcher(Files.readString(RecipesDocument.DOCS.resolve("getting-started.md")))
					.results()
					.map((block) -> block.group(1))
					.collect(Collectors.joining()));
		int port = DatabaseServer.freePort();
		RedisServer redis = RedisServer.newRedisServer().bind("127.0.0.1").port(port).setting("save \"\"").build();
		redis.start();
		try (ConfigurableApplicationContext first = start(settings, port, "30s");
				ConfigurableApplicationContext second = start(settings, port, "30s")) {
			List<CompletableFuture<HttpResponse<String>>> payments = List.of(send(first, "POST", "/orders/42/payment"),
					send(second, "POST", "/orders/42/payment"));
			assertThat(payments).map((payment) -> payment.join().body())
				.containsExactlyInAnyOrder("paid", "already paid");
			assertThat(first.getBean(StringRedisTemplate.class).opsForValue().get("charges:42")).isEqualTo("1");
			try (ConfigurableApplicationContext impatient = start(settings, port, "0");
					LockLease lease = first.getBean(LockOperations.class).acquire(LockSpec.of("order", "43"))) {
				assertThat(send(impatient, "POST", "/orders/43/payment").join().statusCode()).isEqualTo(409);
				Awaitility.await()
					.atMost(Duration.ofSeconds(30))
					.untilAsserted(() -> assertThat(send(second, "GET", "/actuator/locks?key=order::43").join().body())
						.contains("\"held\":true", "\"application\":\"shop\"", "\"thread\":"));
			}
			assertThat(send(second, "GET", "/actuator/metrics/distributed.lock.hold?tag=name:order").join().body())
				.contains("COUNT");
		}
		finally {
			redis.stop();
		}
	}

	private static ConfigurableApplicationContext start(Path settings, int redisPort, String waitTime) {
		return SpringApplication.run(GuideApplication.class, "--spring.config.location=" + settings.toUri(),
				"--server.address=127.0.0.1", "--server.port=0", "--spring.data.redis.port=" + redisPort,
				"--distributed-lock.wait-time=" + waitTime, "--distributed-lock.response-timeout=10s");
	}

	private CompletableFuture<HttpResponse<String>> send(ConfigurableApplicationContext instance, String method,
			String path) {
		URI uri = URI.create("http://127.0.0.1:" + instance.getEnvironment().getProperty("local.server.port") + path);
		return this.http.sendAsync(HttpRequest.newBuilder(uri)
			.timeout(Duration.ofMinutes(1))
			.method(method, HttpRequest.BodyPublishers.noBody())
			.build(), HttpResponse.BodyHandlers.ofString());
	}

}
