package io.distributedlock.autoconfigure;

import java.io.IOException;
import java.time.Duration;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import jakarta.servlet.http.HttpServletResponse;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * An application in a JVM of its own, to be ended with SIGTERM. Does what it reads from
 * its standard input, {@code hold <key>}, {@code wait <key>}, and prints what it did.
 */
public final class StoppableApplication {

	private static final CountDownLatch CLOSING = new CountDownLatch(1);

	private StoppableApplication() {
	}

	/**
	 * Take the port of Redis and the kind of web application as arguments.
	 */
	public static void main(String[] arguments) {
		ConfigurableApplicationContext context = new SpringApplicationBuilder(Application.class)
			.web(WebApplicationType.valueOf(arguments[1]))
			.properties("server.port=0", "spring.data.redis.client-type=lettuce", "server.shutdown=graceful",
					"spring.data.redis.host=127.0.0.1", "spring.data.redis.port=" + arguments[0],
					"spring.application.name=stoppable", "spring.jpa.open-in-view=false")
			.run();
		System.out.println("ready " + context.getEnvironment().getProperty("local.server.port"));
		LockOperations locks = context.getBean(LockOperations.class);
		Scanner in = new Scanner(System.in);
		while (in.hasNextLine()) {
			String[] command = in.nextLine().split(" ");
			Thread thread = new Thread(() -> lock(locks, command[0], command[1]));
			thread.setDaemon(true);
			thread.start();
		}
		System.exit(1);
	}

	private static void lock(LockOperations locks, String command, String key) {
		try (LockLease lease = locks
			.acquire(LockSpec.of(key).withTtl(Duration.ofSeconds(30)).withWaitTime(Duration.ofMinutes(1)))) {
			System.out.println(command + " has " + key + " " + lease.isHeld());
			if (command.equals("hold")) {
				CLOSING.await();
			}
		}
		catch (LockException ex) {
			System.out.println(command + " failed: " + ex.getMessage());
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	@SpringBootConfiguration
	@EnableAutoConfiguration
	@RestController
	static class Application implements DisposableBean {

		private final LockOperations locks;

		private final CountDownLatch shutdown = new CountDownLatch(1);

		Application(LockOperations locks) {
			this.locks = locks;
		}

		@EventListener(ContextClosedEvent.class)
		void shutdownBegins() {
			this.shutdown.countDown();
		}

		@Override
		public void destroy() {
			CLOSING.countDown();
		}

		/**
		 * Hold a lock until some time after the shutdown has begun.
		 */
		@GetMapping("/work")
		void work(@RequestParam("key") String key, @RequestParam("millis") long millis, HttpServletResponse response)
				throws InterruptedException, IOException {
			boolean held = this.locks.<Boolean, InterruptedException>execute(LockSpec.of(key), (lease) -> {
				System.out.println("working on " + key);
				this.shutdown.await();
				new CountDownLatch(1).await(millis, TimeUnit.MILLISECONDS);
				System.out.println("worked " + lease.isHeld());
				return lease.isHeld();
			});
			// A graceful shutdown waits for the servlet, not for a response in its buffer
			String body = Boolean.toString(held);
			response.setContentLength(body.length());
			response.getOutputStream().print(body);
			response.flushBuffer();
		}

	}

}
