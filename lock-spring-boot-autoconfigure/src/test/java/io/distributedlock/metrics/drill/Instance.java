package io.distributedlock.metrics.drill;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.OnContention;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.ScheduledLock;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/**
 * A web application that has followed only "Watching locks" in the manual. All services
 * of the drill run this code, so they have the same lock names.
 */
final class Instance implements AutoCloseable {

	private static final HttpClient CLIENT = HttpClient.newHttpClient();

	private final String service;

	private final ConfigurableApplicationContext context;

	private final String address;

	Instance(String service, List<String> properties, Class<?>... beans) {
		this.service = service;
		this.context = new SpringApplicationBuilder(Application.class).sources(beans)
			.web(WebApplicationType.SERVLET)
			.properties("management.endpoints.web.exposure.include=health, locks, prometheus",
					"spring.application.name=" + service, "distributed-lock.key-prefix=" + service + ":",
					"server.address=127.0.0.1", "server.port=0", "spring.main.banner-mode=off",
					"spring.lifecycle.timeout-per-shutdown-phase=1s", "management.metrics.use-global-registry=false")
			.properties(properties.toArray(String[]::new))
			.run();
		this.address = "127.0.0.1:" + this.context.getEnvironment().getProperty("local.server.port");
	}

	String service() {
		return this.service;
	}

	String address() {
		return this.address;
	}

	<T> T bean(Class<T> type) {
		return this.context.getBean(type);
	}

	LockOperations locks() {
		return bean(LockOperations.class);
	}

	Shop shop() {
		return bean(Shop.class);
	}

	HttpResponse<String> get(String path) throws IOException, InterruptedException {
		return CLIENT.send(HttpRequest.newBuilder(URI.create("http://" + this.address + path))
			.timeout(Duration.ofMinutes(1))
			.build(), BodyHandlers.ofString());
	}

	@Override
	public void close() {
		this.context.close();
	}

	@EnableAutoConfiguration
	@EnableScheduling
	@Import(Shop.class)
	static class Application {

	}

	@RestController
	static class Shop {

		@GetMapping("/orders/{id}")
		@DistributedLock(name = "order", key = "#id")
		void order(@PathVariable long id) {
		}

		@DistributedLock(name = "gift", key = "#id", onceFor = "20s")
		void gift(long id) {
		}

		@DistributedLock(name = "refresh", waitTime = "0", onContention = OnContention.SKIP)
		void refresh() {
		}

		@DistributedLock(name = "sync", key = "#id", waitTime = "0", onStoreFailure = OnStoreFailure.SKIP)
		void sync(long id) {
		}

		@DistributedLock(name = "mail", key = "#id", waitTime = "0", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		void mail(long id) {
		}

		@DistributedLock(name = "account", fenced = true)
		@Transactional
		void book(Runnable work) {
			work.run();
		}

	}

	static class WaitingJob {

		@Scheduled(cron = "0 0 3 29 2 *")
		@ScheduledLock(name = "report")
		void send() {
		}

	}

	static class Report {

		private volatile Callable<?> work = () -> "done";

		void replaceWork(Callable<?> work) {
			this.work = work;
		}

		@Scheduled(cron = "*/20 * * * * *")
		@ScheduledLock(name = "report")
		void send() throws Exception {
			this.work.call();
		}

	}

}
