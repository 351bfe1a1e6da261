package io.distributedlock.interceptor.remedies;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * The database and the lock store of an application. A test starts versions of that
 * application on them, first with a mistake, and then with the remedy that the library
 * has advised. A caller tries a busy lock only once, unless it has its own wait time.
 */
final class Installation implements AfterEachCallback {

	static final Duration PATIENCE = Duration.ofSeconds(30);

	/**
	 * A cron expression that is never due, so that only a test calls its method.
	 */
	static final String NEVER = "0 0 0 30 2 *";

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final MemoryLockStore store = new MemoryLockStore();

	private final List<AnnotationConfigApplicationContext> instances = new ArrayList<>();

	private final List<String> properties = new ArrayList<>(List.of("distributed-lock.wait-time=0",
			"distributed-lock.response-timeout=20s", "distributed-lock.release-timeout=20s"));

	final Journal journal = new Journal(new JdbcTemplate(this.database));

	/**
	 * Set a property for the instances that start from now on.
	 */
	void set(String property) {
		this.properties.add(property);
	}

	/**
	 * Start an instance, and check that the library has no objection.
	 */
	ApplicationContext start(Class<?>... beans) {
		try (OwnLog log = new OwnLog()) {
			ApplicationContext instance = startDespiteWarnings(beans);
			assertThat(log.warnings()).isEmpty();
			return instance;
		}
	}

	ApplicationContext startDespiteWarnings(Class<?>... beans) {
		AnnotationConfigApplicationContext instance = new AnnotationConfigApplicationContext();
		this.instances.add(instance);
		TestPropertyValues.of(this.properties).applyTo(instance);
		instance.getBeanFactory().registerSingleton("lockStore", this.store);
		instance.getBeanFactory().registerSingleton("dataSource", this.database);
		instance.getBeanFactory().registerSingleton("journal", this.journal);
		instance.register(beans);
		if (Stream.of(beans).noneMatch((bean) -> bean.isAnnotationPresent(EnableTransactionManagement.class))) {
			instance.register(Transactions.class);
		}
		instance.register(Infrastructure.class);
		instance.refresh();
		return instance;
	}

	/**
	 * Return the only warning of a startup.
	 */
	String warningOf(Class<?>... beans) {
		return warningOf(() -> startDespiteWarnings(beans));
	}

	/**
	 * Return the only warning that an action causes.
	 */
	String warningOf(Runnable action) {
		try (OwnLog log = new OwnLog()) {
			action.run();
			assertThat(log.warnings()).hasSize(1);
			return log.warnings().getFirst();
		}
	}

	/**
	 * Return the message with which the library prevents a startup.
	 */
	String refusalOf(Class<?>... beans) {
		Throwable failure = catchThrowable(() -> startDespiteWarnings(beans));
		assertThat(failure).as("failure of the startup").isNotNull();
		Throwable cause = NestedExceptionUtils.getMostSpecificCause(failure);
		assertThat(cause).isInstanceOf(InvalidLockDefinitionException.class);
		return cause.getMessage();
	}

	@Override
	public void afterEach(ExtensionContext context) {
		this.instances.forEach(AnnotationConfigApplicationContext::close);
		this.database.shutdown();
	}

	@EnableTransactionManagement
	static class Transactions {

	}

	@ImportAutoConfiguration({ AopAutoConfiguration.class, DistributedLockAutoConfiguration.class })
	static class Infrastructure {

		@Bean
		JdbcTransactionManager transactionManager(DataSource database) {
			return new JdbcTransactionManager(database);
		}

	}

}
