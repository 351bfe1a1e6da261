package io.distributedlock.recipes.security;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.http.HttpHeaders;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the protection that {@code docs/operations/endpoint.md} recommends.
 */
@Tag("full")
@Tag("internals")
class EndpointProtectionIntegrationTests {

	private static final String LOCK = "/locks?key=order::42";

	private final HttpClient http = HttpClient.newHttpClient();

	@ParameterizedTest
	@EnumSource(names = { "SERVLET", "REACTIVE" })
	void onlyAnOperatorSeesAndReleasesALock(WebApplicationType type) throws Exception {
		try (ConfigurableApplicationContext application = start(type)) {
			String actuator = actuator(application, "server");
			assertThat(status("customer", "GET", actuator + "/health")).isEqualTo(200);
			try (LockLease lease = acquire(application)) {
				assertThat(status("customer", "GET", actuator + LOCK)).isEqualTo(403);
				assertThat(status("customer", "DELETE", actuator + LOCK)).isEqualTo(403);
				assertThat(status("operator", "GET", actuator + LOCK)).isEqualTo(200);
				assertThat(status("operator", "DELETE", actuator + LOCK)).isEqualTo(200);
			}
		}
	}

	@Test
	void csrfProtectionRejectsAnOperatorsReleaseByDefault() throws Exception {
		try (ConfigurableApplicationContext application = start(WebApplicationType.SERVLET, "csrf-exemption=false")) {
			String lock = actuator(application, "server") + LOCK;
			assertThat(status("operator", "GET", lock)).isEqualTo(200);
			assertThat(status("operator", "DELETE", lock)).isIn(401, 403);
		}
	}

	@Test
	void managementPortTakesTheEndpointAndHealthFromTheMainPort() throws Exception {
		try (ConfigurableApplicationContext application = start(WebApplicationType.SERVLET, "management.server.port=0",
				"management.server.address=127.0.0.1"); LockLease lease = acquire(application)) {
			String main = actuator(application, "server");
			assertThat(status("operator", "GET", main + LOCK)).isEqualTo(404);
			assertThat(status("operator", "GET", main + "/health")).isEqualTo(404);
			String management = actuator(application, "management");
			assertThat(status("operator", "GET", management + "/health")).isEqualTo(200);
			assertThat(status("customer", "DELETE", management + LOCK)).isEqualTo(403);
			assertThat(status("operator", "DELETE", management + LOCK)).isEqualTo(200);
		}
	}

	private static ConfigurableApplicationContext start(WebApplicationType type, String... properties) {
		Class<?> source = (type == WebApplicationType.SERVLET) ? ServletApplication.class : ReactiveApplication.class;
		return new SpringApplicationBuilder(source).web(type)
			.properties("server.address=127.0.0.1", "server.port=0", "distributed-lock.store=memory",
					"management.health.redis.enabled=false", "management.endpoints.web.exposure.include=health,locks",
					"management.endpoint.locks.access=unrestricted")
			.properties(properties)
			.run();
	}

	private static LockLease acquire(ConfigurableApplicationContext application) {
		return application.getBean(LockOperations.class).acquire(LockSpec.of("order", 42));
	}

	private static String actuator(ConfigurableApplicationContext application, String server) {
		return "http://127.0.0.1:%s/actuator"
			.formatted(application.getEnvironment().getRequiredProperty("local." + server + ".port"));
	}

	private int status(String user, String method, String url) throws Exception {
		HttpRequest request = HttpRequest.newBuilder(URI.create(url))
			.method(method, BodyPublishers.noBody())
			.header("Authorization", "Basic " + HttpHeaders.encodeBasicAuth(user, "secret", StandardCharsets.UTF_8))
			.timeout(Duration.ofSeconds(30))
			.build();
		return this.http.send(request, BodyHandlers.discarding()).statusCode();
	}

}
