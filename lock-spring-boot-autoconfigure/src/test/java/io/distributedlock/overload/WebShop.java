package io.distributedlock.overload;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockFailureHandler;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;
import io.distributedlock.OnContention;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import io.micrometer.core.instrument.MeterRegistry;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.DirectFieldAccessor;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A web application with {@link #THREADS} threads, and its clients.
 */
final class WebShop implements AutoCloseable {

	static final int THREADS = 8;

	private final ExecutorService clients = Executors.newCachedThreadPool();

	private final ConfigurableApplicationContext context;

	/**
	 * Start the application on Tomcat, which tests get unless they ask for another
	 * server.
	 */
	WebShop(String... arguments) {
		this(Server.TOMCAT, arguments);
	}

	WebShop(Server server, String... arguments) {
		this.context = new SpringApplicationBuilder(Application.class).web(WebApplicationType.SERVLET)
			.properties("server.port=0", "server.address=127.0.0.1", "server.shutdown=immediate",
					"spring.main.banner-mode=off", "distributed-lock.web.busy-status=409")
			.properties(server.properties.toArray(String[]::new))
			.initializers((GenericApplicationContext context) -> server.choose(context))
			.run(arguments);
		Object running = new DirectFieldAccessor(this.context).getPropertyValue("webServer");
		assertThat(String.valueOf(running)).containsIgnoringCase("." + server.name());
	}

	@Nullable ServerPool pool() {
		return ServerPool.of(this.context);
	}

	Editor editor() {
		return this.context.getBean(Editor.class);
	}

	Stock stock() {
		return this.context.getBean(Stock.class);
	}

	TestLocks locks() {
		return this.context.getBean(TestLocks.class);
	}

	int waiting() {
		return this.context.getBean(LockTemplate.class).activity(0).waiting();
	}

	double refused() {
		return this.context.getBean(MeterRegistry.class).get("distributed.lock.web.refused").functionCounter().count();
	}

	/**
	 * Send requests at the same time.
	 * @return their statuses
	 */
	List<CompletableFuture<Integer>> get(int requests, IntFunction<String> path) {
		return IntStream.range(0, requests).mapToObj(path).map(this::get).toList();
	}

	CompletableFuture<Integer> get(String path) {
		int port = Integer.parseInt(this.context.getEnvironment().getRequiredProperty("local.server.port"));
		return CompletableFuture.supplyAsync(() -> {
			try (Socket socket = new Socket(InetAddress.getByName("127.0.0.1"), port)) {
				socket.setSoTimeout(60_000);
				socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.UTF_8));
				return Integer.valueOf(
						new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8).substring(9, 12));
			}
			catch (IOException ex) {
				throw new UncheckedIOException(ex);
			}
		}, this.clients);
	}

	@Override
	public void close() {
		this.context.close();
		this.clients.shutdownNow();
	}

	enum Server {

		TOMCAT("server.tomcat.threads.max=" + THREADS, "server.tomcat.threads.min-spare=1"),

		/**
		 * Its acceptor and its selector each keep a thread of the pool.
		 */
		JETTY(JettyOnRequest.PROPERTY + "=true", "server.jetty.threads.max=" + (THREADS + 2),
				"server.jetty.threads.min=1", "server.jetty.threads.acceptors=1", "server.jetty.threads.selectors=1"),

		UNDERTOW("server.undertow.threads.worker=" + THREADS);

		private final List<String> properties;

		Server(String... properties) {
			this.properties = List.of(properties);
		}

		/**
		 * Spring Boot 3.5 takes Tomcat unless there is another factory.
		 */
		private void choose(GenericApplicationContext context) {
			if (this != TOMCAT && isSpringBoot3()) {
				String name = name().toLowerCase(Locale.ROOT);
				context.registerBean(
						ClassUtils.resolveClassName("org.springframework.boot.web.embedded.%s.%sServletWebServerFactory"
							.formatted(name, StringUtils.capitalize(name)), null));
			}
		}

		static boolean isSpringBoot3() {
			return SpringBootVersion.getVersion().startsWith("3.");
		}

	}

	/**
	 * The work under a lock.
	 */
	static class Stock {

		volatile long work;

		void store() throws InterruptedException {
			// The lock must be held for a real time, as the server's queue is measured
			TimeUnit.MILLISECONDS.sleep(this.work);
		}

	}

	@RestController
	static class StockRequests {

		private final Stock stock;

		private final LockOperations locks;

		StockRequests(Stock stock, LockOperations locks) {
			this.stock = stock;
			this.locks = locks;
		}

		@GetMapping("/store")
		@DistributedLock(name = "stock")
		void store() throws InterruptedException {
			this.stock.store();
		}

		@GetMapping("/store-or-skip")
		@DistributedLock(name = "stock", onContention = OnContention.SKIP)
		void storeOrSkip() throws InterruptedException {
			this.stock.store();
		}

		@GetMapping("/store-or-fall-back")
		@DistributedLock(name = "stock", onContention = OnContention.FALLBACK, fallback = "storeNothing")
		void storeOrFallBack() throws InterruptedException {
			this.stock.store();
		}

		void storeNothing() {
		}

		@GetMapping("/try-to-store")
		void tryToStore() throws InterruptedException {
			try (LockLease lease = this.locks.tryAcquire(LockSpec.of("stock")).orElse(null)) {
				if (lease != null) {
					this.stock.store();
				}
			}
		}

	}

	/**
	 * Commits orders, whose listeners want the lock of the stock.
	 */
	@RestController
	static class Orders {

		private final ApplicationEventPublisher events;

		private final StockRequests stock;

		Orders(ApplicationEventPublisher events, StockRequests stock) {
			this.events = events;
			this.stock = stock;
		}

		@GetMapping("/order")
		@Transactional
		void order(@RequestParam boolean ownTransaction) {
			this.events.publishEvent(ownTransaction ? new Paid() : new Ordered());
		}

		@TransactionalEventListener
		@DistributedLock(name = "stock")
		void on(Ordered event) {
		}

		@TransactionalEventListener
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void on(Paid event) throws InterruptedException {
			this.stock.store();
		}

	}

	/**
	 * Extends a lock token, which a call retries in an outage.
	 */
	@RestController
	static class Editor {

		private static final LockSpec DOCUMENT = LockSpec.of("document");

		private static final Duration TIME = Duration.ofMinutes(5);

		private final LockOperations locks;

		private final ApplicationEventPublisher events;

		private volatile LockToken token;

		Editor(LockOperations locks, ApplicationEventPublisher events) {
			this.locks = locks;
			this.events = events;
		}

		@GetMapping("/edit")
		void edit() {
			this.token = this.locks.execute(DOCUMENT, (lease) -> lease.toLockToken(TIME));
		}

		@GetMapping("/extend")
		void extend() {
			this.locks.extend(DOCUMENT, this.token, TIME);
		}

		@GetMapping("/extend-after-commit")
		@Transactional
		void save() {
			this.events.publishEvent(new Saved());
		}

		@TransactionalEventListener
		void on(Saved event) {
			extend();
		}

	}

	record Saved() {

	}

	record Ordered() {

	}

	record Paid() {

	}

	@EnableAutoConfiguration
	@AutoConfigureTestLocks
	@Import({ Coupons.class, Stock.class, StockRequests.class, Orders.class, Editor.class })
	static class Application {

		@Bean
		@ConditionalOnProperty("test.handler")
		LockFailureHandler replyWithNothing() {
			return (reason, invocation) -> null;
		}

	}

	@RestController
	static class Coupons {

		@GetMapping("/claim")
		@DistributedLock(name = "coupon", key = "#id")
		String claim(@RequestParam String id) {
			return "claimed";
		}

		@GetMapping("/limited")
		@DistributedLock(name = "limited")
		String limited() {
			return "claimed";
		}

	}

}
