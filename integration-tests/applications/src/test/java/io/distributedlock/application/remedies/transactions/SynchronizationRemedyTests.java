package io.distributedlock.application.remedies.transactions;

import javax.sql.DataSource;

import io.distributedlock.DistributedLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcTemplateAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Follows the warning about a transaction manager without synchronization, beside the one
 * that Spring Boot creates for a database. This module has no Kafka, so a manager with
 * the same default stands in for Kafka's.
 */
@Tag("full")
@Tag("boot-neutral")
@ExtendWith(OutputCaptureExtension.class)
class SynchronizationRemedyTests {

	private static final String WARNING = "has no transaction synchronization";

	@AutoClose
	private final Bank bank = new Bank();

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DataSourceTransactionManagerAutoConfiguration.class,
				JdbcTemplateAutoConfiguration.class, TransactionAutoConfiguration.class, BrokerAutoConfiguration.class,
				DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory")
		.withBean(DataSource.class, this.bank.elsewhere::getDataSource)
		.withBean(Listener.class);

	@Test
	void synchronizingTheExistingManagerKeepsAnAbortedRecordAndTheDatabasesTransactions(CapturedOutput output) {
		this.runner.run((context) -> assertThat(Bank.logged(output, WARNING)).endsWith(
				"as a duplicate. Set its 'transactionSynchronization' to SYNCHRONIZATION_ALWAYS. Do not declare a "
						+ "bean for that, or Spring Boot drops the database's transaction manager. "
						+ "See docs/reference/listener-setups.md#kafka-transactions."));

		this.runner.withBean(Synchronizer.class).run((context) -> {
			TransactionTemplate container = new TransactionTemplate(context.getBean(BrokerManager.class));
			Listener listener = context.getBean(Listener.class);
			container.executeWithoutResult((status) -> {
				listener.onRecord("a", () -> {
				});
				status.setRollbackOnly();
			});
			container.executeWithoutResult((status) -> listener.onRecord("a", () -> listener.deposit(1)));
			assertThatIllegalStateException().isThrownBy(() -> listener.depositAndFail(2));
		});
		assertThat(this.bank.balances()).containsExactly(1, 0);
		assertThat(output).containsOnlyOnce(WARNING);
	}

	@Test
	void managerThatTheApplicationDeclaresDisplacesTheDatabases() {
		this.runner.withBean(BrokerManager.class)
			.run((context) -> assertThat(context).hasNotFailed().doesNotHaveBean(JdbcTransactionManager.class));
	}

	static class Listener {

		@Autowired
		private JdbcTemplate sql;

		@DistributedLock(name = "message", key = "#id", onceFor = "1h")
		void onRecord(String id, Runnable code) {
			code.run();
		}

		@Transactional("transactionManager")
		void deposit(long id) {
			this.sql.update("update account set balance = 1 where id = ?", id);
		}

		@Transactional("transactionManager")
		void depositAndFail(long id) {
			this.sql.update("update account set balance = 1 where id = ?", id);
			throw new IllegalStateException("The payment is declined");
		}

	}

	static class Synchronizer implements BeanPostProcessor {

		@Override
		public Object postProcessBeforeInitialization(Object bean, String name) {
			if (bean instanceof BrokerManager manager) {
				manager.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_ALWAYS);
			}
			return bean;
		}

	}

	@AutoConfiguration(after = DataSourceTransactionManagerAutoConfiguration.class)
	static class BrokerAutoConfiguration {

		@Bean
		@ConditionalOnMissingBean
		BrokerManager brokerManager() {
			return new BrokerManager();
		}

	}

	static class BrokerManager extends AbstractPlatformTransactionManager {

		BrokerManager() {
			setTransactionSynchronization(SYNCHRONIZATION_NEVER);
		}

		@Override
		protected Object doGetTransaction() {
			return new Object();
		}

		@Override
		protected void doBegin(Object transaction, TransactionDefinition definition) {
		}

		@Override
		protected void doCommit(DefaultTransactionStatus status) {
		}

		@Override
		protected void doRollback(DefaultTransactionStatus status) {
		}

	}

}
