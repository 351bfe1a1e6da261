package io.distributedlock.interceptor;

import java.util.function.BiConsumer;
import java.util.function.Consumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcTemplateAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.boot.transaction.autoconfigure.TransactionManagerCustomizationAutoConfiguration;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

/**
 * Tests that a fallback gets the transaction that it asks for, and no other advice.
 */
class FallbackTransactionsTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(
				AutoConfigurations.of(DistributedLockAutoConfiguration.class, DataSourceAutoConfiguration.class,
						DataSourceTransactionManagerAutoConfiguration.class, JdbcTemplateAutoConfiguration.class,
						TransactionManagerCustomizationAutoConfiguration.class, TransactionAutoConfiguration.class))
		.withUserConfiguration(Caching.class)
		.withBean(Printer.class)
		// Without auto-commit, the pool rolls back what no transaction has committed
		.withPropertyValues("distributed-lock.store=memory", "spring.datasource.hikari.auto-commit=false");

	@Test
	void fallbackCommitsOrRollsBackItsOwnTransaction() {
		whileBusy(this.runner, (printer, sql) -> {
			printer.print("report");
			assertThatIllegalArgumentException().isThrownBy(() -> printer.print(""));
			assertThat(sql.queryForList("select name from queue", String.class)).containsExactly("report");
		});
	}

	@Test
	void fallbackGetsATransactionThatIsOrderedBeforeTheLock() {
		whileBusy(this.runner.withUserConfiguration(TransactionsFirst.class), (printer, sql) -> {
			printer.print("report");
			assertThat(sql.queryForList("select name from queue", String.class)).containsExactly("report");
		});
	}

	@Test
	void fallbackThatThrowsRollsBackTheTransactionOfItsCaller() {
		whileBusy(this.runner, (context) -> {
			context.getBean(JdbcTemplate.class).execute("create table queue (name varchar(20))");
			Printer printer = context.getBean(Printer.class);
			assertThatExceptionOfType(UnexpectedRollbackException.class)
				.isThrownBy(() -> context.getBean(TransactionTemplate.class)
					.executeWithoutResult(
							(status) -> assertThatIllegalArgumentException().isThrownBy(() -> printer.print(""))));
		});
	}

	@Test
	void fallbackGetsNoOtherAdvice() {
		whileBusy(this.runner, (printer, sql) -> {
			assertThat(printer.count()).isEqualTo(1);
			assertThat(printer.count()).isEqualTo(2);
		});
	}

	@Test
	void transactionOfTheClassDoesNotApplyToAFallback() {
		whileBusy(this.runner.withBean(ReadingPrinter.class),
				(context) -> assertThat(context.getBean(ReadingPrinter.class).isInTransaction()).isFalse());
	}

	private static void whileBusy(ApplicationContextRunner application, BiConsumer<Printer, JdbcTemplate> test) {
		whileBusy(application, (context) -> {
			JdbcTemplate sql = context.getBean(JdbcTemplate.class);
			sql.execute("create table queue (name varchar(20))");
			test.accept(context.getBean(Printer.class), sql);
		});
	}

	private static void whileBusy(ApplicationContextRunner application, Consumer<ApplicationContext> test) {
		application.run((context) -> {
			try (LockLease other = context.getBean(LockOperations.class).acquireAsync(LockSpec.of("printer")).join()) {
				test.accept(context);
			}
		});
	}

	@EnableCaching
	static class Caching {

		@Bean
		ConcurrentMapCacheManager cacheManager() {
			return new ConcurrentMapCacheManager();
		}

	}

	@EnableTransactionManagement(order = 0)
	static class TransactionsFirst {

	}

	static class Printer {

		@Autowired
		private JdbcTemplate sql;

		private int calls;

		@DistributedLock(name = "printer", waitTime = "0", onContention = OnContention.FALLBACK, fallback = "queue")
		void print(String name) {
		}

		@Transactional
		private void queue(String name, LockNotAcquiredException reason) {
			this.sql.update("insert into queue values (?)", name);
			Assert.hasText(name, "No name");
		}

		@DistributedLock(name = "printer", waitTime = "0", onContention = OnContention.FALLBACK, fallback = "next")
		int count() {
			return 0;
		}

		@Transactional
		@Cacheable("counts")
		@DistributedLock(name = "printer", waitTime = "0")
		int next() {
			return ++this.calls;
		}

	}

	@Transactional(readOnly = true)
	static class ReadingPrinter {

		@DistributedLock(name = "printer", waitTime = "0", onContention = OnContention.FALLBACK, fallback = "busy")
		boolean isInTransaction() {
			return true;
		}

		boolean busy() {
			return TransactionSynchronizationManager.isActualTransactionActive();
		}

	}

}
