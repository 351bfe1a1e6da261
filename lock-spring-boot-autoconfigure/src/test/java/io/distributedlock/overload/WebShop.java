package io.distributedlock.overload;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

import io.distributedlock.DistributedLock;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import io.micrometer.core.instrument.MeterRegistry;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * A web application on Tomcat with {@link #THREADS} threads, and its clients.
 */
final class WebShop implements AutoCloseable {

	static final int THREADS = 8;

	private final ExecutorService clients = Executors.newCachedThreadPool();

	private final ConfigurableApplicationContext context;

	WebShop(String... arguments) {
		this.context = new SpringApplicationBuilder(Application.class).web(WebApplicationType.SERVLET)
			.properties("server.port=0", "server.address=127.0.0.1", "server.shutdown=immediate",
					"server.tomcat.threads.max=" + THREADS, "server.tomcat.threads.min-spare=1",
					"spring.main.banner-mode=off", "distributed-lock.web.busy-status=409")
			.run(arguments);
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

	@EnableAutoConfiguration
	@AutoConfigureTestLocks
	@Import(Coupons.class)
	static class Application {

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
