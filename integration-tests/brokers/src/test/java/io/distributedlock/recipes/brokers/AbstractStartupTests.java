package io.distributedlock.recipes.brokers;

import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.Tag;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests which listener containers prevent the startup. No container is started, so no
 * broker is needed.
 * <p>
 * The check accepts a container that lacks one of the private fields that it reads. So
 * each field is needed for a refusal here, and these tests run with each version of
 * Spring Boot. They use none of its auto-configurations, whose packages differ.
 */
@Tag("internals")
abstract class AbstractStartupTests {

	static final String[] REQUEUED = { "and then RUN", "listener-setups.md#duplicates-on-rabbitmq",
			"Do not just set default-requeue-rejected=false" };

	static final String[] UNSYNCHRONIZED = { "would be LOST", "listener-setups.md#transacted-channels-and-sessions",
			"Do not just turn the transaction off" };

	final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	static void assertRefused(ApplicationContextRunner runner, String... words) {
		runner.run((context) -> assertThat(context).getFailure()
			.rootCause()
			.isInstanceOf(InvalidLockDefinitionException.class)
			.hasMessageContaining(".on(String")
			.hasMessageContainingAll(words));
	}

	static void assertStarts(ApplicationContextRunner runner) {
		runner.run((context) -> assertThat(context).hasNotFailed());
	}

	static <T extends AbstractPlatformTransactionManager> T synchronizing(T manager) {
		manager.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_ALWAYS);
		return manager;
	}

	static JdbcTransactionManager managerOfADatabase() {
		return new JdbcTransactionManager(new DriverManagerDataSource());
	}

}
