package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import org.aopalliance.intercept.MethodInterceptor;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import redis.embedded.RedisServer;

import org.springframework.aop.framework.Advised;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * What a listener container must do with the settings of the manual. The listeners have
 * no fallback, so the container sees duplicates, too.
 */
@Timeout(600)
abstract class AbstractContainerContract {

	/**
	 * More attempts than any of the containers makes before it would drop a message.
	 */
	private static final int ATTEMPTS = 12;

	private static final String LOCK = "lock:{message::7}";

	final String destination = "payments-" + UUID.randomUUID();

	private final Ledger ledger = new Ledger();

	private final List<Throwable> failures = new CopyOnWriteArrayList<>();

	private RedisServer server;

	private RedisClient client;

	private RedisCommands<String, String> redis;

	private ConfigurableApplicationContext application;

	/**
	 * Return the class of the locked bean.
	 */
	abstract Class<?> listener();

	/**
	 * Add the broker and the settings of the manual.
	 */
	abstract void configure(SpringApplicationBuilder application);

	abstract void send(ConfigurableApplicationContext application, String id);

	@BeforeEach
	void start() throws IOException {
		int port = Broker.freePort();
		this.server = RedisServer.newRedisServer().bind("127.0.0.1").port(port).setting("save \"\"").build();
		this.server.start();
		this.client = RedisClient.create(RedisURI.create("127.0.0.1", port));
		this.redis = this.client.connect().sync();
		startApplication();
	}

	@AfterEach
	void stop() throws IOException {
		if (this.application != null) {
			this.application.close();
		}
		this.client.shutdown();
		this.server.stop();
	}

	@Test
	void messageOutlastsTheLockOfADeadConsumerAndARestart() {
		this.redis.psetex(LOCK, Duration.ofHours(1).toMillis(), "dead-consumer");
		send(this.application, "7");
		await().until(() -> failures(LockNotAcquiredException.class) >= ATTEMPTS);
		this.application.close();
		this.redis.pexpire(LOCK, 1);
		startApplication();
		assertBooked("7");
	}

	@Test
	void messageOutlastsAnOutage() throws IOException {
		this.server.stop();
		send(this.application, "7");
		await().until(() -> failures(LockStoreUnavailableException.class) >= ATTEMPTS);
		this.server.start();
		assertBooked("7");
	}

	@Test
	void duplicateAndInvalidMessageDoNotComeAgainForEver() {
		for (String id : List.of("7", "7", Ledger.INVALID, "8")) {
			send(this.application, id);
		}
		assertBooked("7", "8");
		awaitEndOfAttempts();
		assertThat(failures(DuplicateCallException.class)).isEqualTo(attemptsForADuplicate());
		assertThat(failures(IllegalArgumentException.class)).isBetween(1L, 10L);
	}

	int attemptsForADuplicate() {
		return 1;
	}

	private void startApplication() {
		SpringApplicationBuilder builder = new SpringApplicationBuilder(Application.class, listener())
			.web(WebApplicationType.NONE)
			.properties("destination=" + this.destination, "spring.data.redis.host=127.0.0.1",
					"spring.data.redis.port=" + this.server.ports().get(0), "distributed-lock.wait-time=100ms",
					"spring.cloud.stream.bindings.pay-in-0.destination=" + this.destination,
					"spring.cloud.stream.bindings.pay-in-0.group=ledger",
					"spring.cloud.stream.bindings.pay-in-0.consumer.back-off-max-interval=1100")
			.initializers((context) -> context.getBeanFactory().registerSingleton("ledger", this.ledger));
		configure(builder);
		this.application = builder.run();
		((Advised) this.application.getBean(listener())).addAdvice(0, (MethodInterceptor) (call) -> {
			try {
				return call.proceed();
			}
			catch (RuntimeException ex) {
				this.failures.add(ex);
				throw ex;
			}
		});
	}

	private void awaitEndOfAttempts() {
		AtomicInteger seen = new AtomicInteger();
		await().during(Duration.ofSeconds(5)).until(() -> {
			int count = this.failures.size();
			return seen.getAndSet(count) == count;
		});
	}

	private long failures(Class<? extends Throwable> type) {
		return this.failures.stream().filter(type::isInstance).count();
	}

	private void assertBooked(String... ids) {
		await().untilAsserted(() -> assertThat(this.ledger.booked).containsExactly(ids));
	}

	private static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofMinutes(2));
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	static class Application {

	}

}
