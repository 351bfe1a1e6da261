package io.distributedlock.recipes.brokers;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockFailure;
import io.distributedlock.LockFailureListener;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import org.aopalliance.intercept.MethodInterceptor;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;

import org.springframework.aop.framework.Advised;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs a listener that follows a remedy, beside a correct listener that must keep
 * working. The first listens to {@code ${queue}}, and the other to
 * {@code ${queue}-other}, with the lock {@code other}.
 */
@Timeout(600)
abstract class AbstractRemedyTests {

	/**
	 * The message that comes twice.
	 */
	static final String TWICE = "1";

	/**
	 * The message whose lock is busy at first.
	 */
	static final String BUSY = "2";

	private static final String OTHER = "other";

	String queue = "orders-" + UUID.randomUUID();

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	final Journal journal = new Journal(this.database);

	private final List<LockFailure> failures = new CopyOnWriteArrayList<>();

	ConfigurableApplicationContext application;

	/**
	 * Add the broker, the queues and the correct listener.
	 */
	abstract void configure(SpringApplicationBuilder application);

	abstract void send(String queue, String id);

	/**
	 * Take the next message of a queue, or return null.
	 */
	abstract String receive(String queue);

	@AfterEach
	void stopApplication() {
		if (this.application != null) {
			this.application.close();
		}
		this.database.shutdown();
	}

	void start(Class<?>... sources) {
		start(List.of(), sources);
	}

	void start(List<String> properties, Class<?>... sources) {
		SpringApplicationBuilder builder = new SpringApplicationBuilder(Application.class).sources(sources)
			.web(WebApplicationType.NONE)
			.properties("queue=" + this.queue, "distributed-lock.store=memory", "distributed-lock.wait-time=100ms")
			.properties(properties.toArray(String[]::new))
			.initializers((context) -> {
				context.getBeanFactory().registerSingleton("dataSource", this.database);
				context.getBeanFactory().registerSingleton("journal", this.journal);
				context.getBeanFactory().registerSingleton("failures", (LockFailureListener) this.failures::add);
			});
		configure(builder);
		this.application = builder.run();
	}

	/**
	 * Send {@link #TWICE} twice and {@link #BUSY}, and a message for the correct
	 * listener. The last two find their locks busy, which are free again afterwards.
	 * @param lockName the name of the listener's lock
	 */
	void sendDuplicateAndBusyMessages(String lockName) {
		LockOperations locks = this.application.getBean(LockOperations.class);
		try (LockLease _ = locks.acquire(LockSpec.of(lockName, BUSY));
				LockLease _ = locks.acquire(LockSpec.of(OTHER, OTHER))) {
			List.of(TWICE, TWICE, BUSY).forEach((id) -> send(this.queue, id));
			send(this.queue + "-other", OTHER);
			await().until(() -> hasFailed(lockName + "::" + BUSY) && hasFailed(OTHER + "::" + OTHER));
		}
	}

	private boolean hasFailed(String key) {
		return this.failures.stream()
			.anyMatch((failure) -> failure.reason() instanceof LockNotAcquiredException ex && ex.getKey().equals(key));
	}

	/**
	 * Assert the work of the listener, and that of the correct one.
	 */
	void assertDone(String... ids) {
		List<String> expected = Stream.concat(Stream.of(ids), Stream.of(OTHER)).toList();
		await().untilAsserted(() -> assertThat(this.journal.entries()).containsExactlyInAnyOrderElementsOf(expected));
	}

	/**
	 * Stop the application, which returns its unacknowledged messages, and assert that
	 * the duplicate is not among them. The last message may be, if its acknowledgement
	 * came too late.
	 */
	void assertDuplicateIsGone() {
		this.application.close();
		assertThat(drain(this.queue)).doesNotContain(TWICE);
	}

	void assertReceived(String suffix, String... ids) {
		List<String> received = new ArrayList<>();
		await().untilAsserted(() -> {
			received.addAll(drain(this.queue + suffix));
			assertThat(received).containsExactlyInAnyOrder(ids);
		});
	}

	List<String> drain(String queue) {
		return Stream.generate(() -> receive(queue)).takeWhile(Objects::nonNull).toList();
	}

	/**
	 * Roll the broker's transaction back after the first call for {@link #TWICE} has
	 * succeeded, as a lost connection does.
	 */
	void rollBackAfterFirstSuccess(Class<?> listener) {
		this.journal.plannedFailures.add(TWICE);
		((Advised) this.application.getBean(listener)).addAdvice(0, (MethodInterceptor) (call) -> {
			Object result = call.proceed();
			this.journal.failIfPlanned((String) call.getArguments()[0]);
			return result;
		});
	}

	static ConditionFactory await() {
		return Awaitility.await().atMost(Duration.ofMinutes(1));
	}

	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	static class Application {

		@Bean
		JdbcTransactionManager transactionManager(DataSource database) {
			return new JdbcTransactionManager(database);
		}

	}

	/**
	 * The work that stays where it was when the listener's annotation moves on.
	 */
	static class Bookings extends DuplicateDropper {

		@DistributedLock(name = "message", key = "#id", onceFor = "1h", onContention = OnContention.FALLBACK,
				fallback = "dropDuplicate")
		@Transactional
		void book(String id) {
			this.journal.add(id);
		}

	}

}
