package io.distributedlock.recipes.web;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletResponse;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.web.servlet.FilterRegistration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the manual's filter on Tomcat with virtual threads.
 */
@Tag("full")
@Tag("nightly")
@SpringBootTest(classes = RequestLimitIntegrationTests.Application.class, webEnvironment = WebEnvironment.RANDOM_PORT,
		properties = { "spring.threads.virtual.enabled=true", "server.address=127.0.0.1",
				"server.tomcat.accept-count=500", "management.endpoint.health.show-components=always",
				"spring.datasource.generate-unique-name=true" })
@AutoConfigureTestLocks
@DirtiesContext
class RequestLimitIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(60);

	private static final int LIMIT = 400;

	private final HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

	@Value("${local.server.port}")
	private int port;

	@AfterEach
	void closeClient() {
		this.client.shutdownNow();
	}

	@Test
	void onlySurplusRequestsForLockedPathsAreRefused(@Autowired TestLocks locks, @Autowired Shop shop) {
		assertThat(send("/orders/broken")).succeedsWithin(PATIENCE).isEqualTo(500);

		List<CompletableFuture<Integer>> waiting;
		try (Simulation _ = locks.holdElsewhere("coupon::1")) {
			waiting = Stream.generate(() -> send("/coupons/1")).limit(LIMIT).toList();
			await().atMost(PATIENCE).until(() -> shop.arrivals.get() == LIMIT);
			assertThat(send("/coupons/2")).succeedsWithin(PATIENCE).isEqualTo(503);
			assertThat(send("/catalogue")).succeedsWithin(PATIENCE).isEqualTo(200);
			assertThat(send("/actuator/health/ping")).succeedsWithin(PATIENCE).isEqualTo(200);
		}

		assertThat(waiting).allSatisfy((request) -> assertThat(request).succeedsWithin(PATIENCE).isEqualTo(200));
		assertThat(send("/coupons/2")).succeedsWithin(PATIENCE).isEqualTo(200);
	}

	private CompletableFuture<Integer> send(String path) {
		HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + this.port + path)).build();
		return this.client.sendAsync(request, HttpResponse.BodyHandlers.discarding())
			.thenApply(HttpResponse::statusCode);
	}

	@EnableAutoConfiguration
	@Import({ Shop.class, Coupons.class })
	static class Application {

		// list the paths that take locks
		@Bean
		@FilterRegistration(urlPatterns = { "/coupons/*", "/orders/*" })
		Filter requestLimit() {
			Semaphore permits = new Semaphore(400);
			return (request, response, chain) -> {
				if (!permits.tryAcquire()) {
					((HttpServletResponse) response).setStatus(503);
					return;
				}
				try {
					chain.doFilter(request, response);
				}
				finally {
					permits.release();
				}
			};
		}

	}

	static class Coupons {

		@DistributedLock(name = "coupon", key = "#id", waitTime = "5m")
		void claim(long id) {
		}

	}

	@RestController
	static class Shop {

		private final AtomicInteger arrivals = new AtomicInteger();

		private final Coupons coupons;

		Shop(Coupons coupons) {
			this.coupons = coupons;
		}

		@GetMapping("/coupons/{id}")
		void claim(@PathVariable long id) {
			this.arrivals.incrementAndGet();
			this.coupons.claim(id);
		}

		@GetMapping("/orders/broken")
		void fail() {
			throw new IllegalStateException("A failed request returns its permit, too");
		}

		@GetMapping("/catalogue")
		void catalogue() {
		}

	}

}
