package io.distributedlock.recipes.migration;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

import javax.sql.DataSource;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.recipes.migration.OwnAspect.NewTransaction;
import io.distributedlock.recipes.migration.OwnAspect.RedissonLock;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.redisson.api.RedissonClient;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the manual's orders for an aspect that locks and opens a transaction, beside
 * aspects that pick a database, retry, and turn exceptions into results.
 */
@Tag("full")
@Tag("boot-neutral")
class AspectOrderIntegrationTests {

	@RegisterExtension
	static final SharedRedis redis = new SharedRedis();

	private static final ScopedValue<String> TENANT = ScopedValue.newInstance();

	private final EmbeddedDatabase mainDatabase = newDatabase();

	private final EmbeddedDatabase tenantDatabase = newDatabase();

	private final AnnotationConfigApplicationContext instance = redis.newInstance();

	@AfterEach
	void stop() {
		this.instance.close();
		this.mainDatabase.shutdown();
		this.tenantDatabase.shutdown();
	}

	@Test
	void otherAspectsKeepWorkingWithTheOrdersOfTheManual() {
		Pages.migrationSays("**Give it `@Order(Ordered.LOWEST_PRECEDENCE - 2)`, unless its order is lower.**",
				"With the order above, use `@EnableRetry(order = Ordered.LOWEST_PRECEDENCE - 10)`.",
				"**An aspect that picks a database or turns exceptions into results needs a lower order than your aspect and the retries**, "
						+ "unless it needs the transaction.");
		start(OwnAspect.class, Ordered.LOWEST_PRECEDENCE - 10, Ordered.LOWEST_PRECEDENCE - 11);
		assertThat(callEachMethod()).isEqualTo(Rows.CORRECT);
	}

	@Test
	void aspectWithALowerOrderKeepsItAndTheOthersGoBelowIt() {
		Pages.migrationSays("unless its order is lower.**", "**Give retries a lower order than the aspect**");
		start(AspectWithOrderZero.class, -1, -2);
		assertThat(callEachMethod()).isEqualTo(Rows.CORRECT);
	}

	@Test
	void aspectThatRunsBeforeTheOthersStoresWrongRows() {
		start(AspectWithOrderZero.class, Ordered.LOWEST_PRECEDENCE - 10, 1);
		Rows rows = callEachMethod();
		assertThat(rows.tenantBookings()).isZero();
		assertThat(rows.strayBookings()).isOne();
		assertThat(rows.failedTransfers()).isOne();
		assertThat(rows.refunds()).isEqualTo(2);
	}

	@Test
	void bookingGoesToItsCallersDatabaseWithoutATransactionOfItsOwn() {
		Pages.migrationSays("**Keep `REQUIRES_NEW`** if the write must survive the caller's rollback "
				+ "or goes to another database.");
		Ledger ledger = start(OwnAspect.class, Ordered.LOWEST_PRECEDENCE - 10, Ordered.LOWEST_PRECEDENCE - 11);
		callersTransaction().executeWithoutResult((caller) -> ledger.book(1));
		assertThat(count(this.tenantDatabase, "booking")).isOne();
		assertThat(count(this.mainDatabase, "booking")).isZero();
		callersTransaction().executeWithoutResult((caller) -> ledger.bookInTheCallersTransaction(1));
		assertThat(count(this.mainDatabase, "booking")).isOne();
	}

	private Ledger start(Class<? extends OwnAspect> lockAspect, int orderOfRetries, int orderOfOthers) {
		DataSource router = router();
		this.instance.getBeanFactory().registerSingleton("redisson", redis.redisson());
		this.instance.registerBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(router));
		this.instance.registerBean(Ledger.class, new JdbcTemplate(router));
		this.instance.registerBean(Retries.class, orderOfRetries);
		this.instance.registerBean(Routing.class, orderOfOthers);
		this.instance.registerBean(Results.class, orderOfOthers);
		this.instance.register(Transactions.class, NewTransaction.class, lockAspect);
		this.instance.refresh();
		return this.instance.getBean(Ledger.class);
	}

	private Rows callEachMethod() {
		Ledger ledger = this.instance.getBean(Ledger.class);
		LockOperations locks = this.instance.getBean(LockOperations.class);
		boolean lockedAfterTheCall = callersTransaction().execute((caller) -> {
			ledger.book(1);
			return locks.inspect(LockSpec.of("wallet", 1)).held();
		});
		assertThat(lockedAfterTheCall).as("the lock is held until the caller's commit").isFalse();
		assertThat(ledger.transferToNobody(2)).isEqualTo("failed");
		assertThat(ledger.refundAtTheSecondAttempt(3)).isEqualTo("done");
		return new Rows(count(this.tenantDatabase, "booking"), count(this.mainDatabase, "booking"),
				count(this.mainDatabase, "transfer"), count(this.mainDatabase, "refund"));
	}

	private TransactionTemplate callersTransaction() {
		return new TransactionTemplate(this.instance.getBean(JdbcTransactionManager.class));
	}

	private DataSource router() {
		AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

			@Override
			protected Object determineCurrentLookupKey() {
				return TENANT.orElse("main");
			}

		};
		router.setTargetDataSources(Map.of("main", this.mainDatabase, "acme", this.tenantDatabase));
		router.afterPropertiesSet();
		return router;
	}

	private static EmbeddedDatabase newDatabase() {
		EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
			.generateUniqueName(true)
			.build();
		new JdbcTemplate(database).execute("create table entry (kind varchar)");
		return database;
	}

	private static int count(DataSource database, String kind) {
		return new JdbcTemplate(database).queryForObject("select count(*) from entry where kind = ?", Integer.class,
				kind);
	}

	record Rows(int tenantBookings, int strayBookings, int failedTransfers, int refunds) {

		static final Rows CORRECT = new Rows(1, 0, 0, 1);

	}

	static class Ledger {

		private final JdbcTemplate sql;

		private final AtomicInteger attempts = new AtomicInteger();

		Ledger(JdbcTemplate sql) {
			this.sql = sql;
		}

		@ForTheTenant
		@RedissonLock
		@DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		void book(long id) {
			this.sql.update("insert into entry values ('booking')");
		}

		@ForTheTenant
		@DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		@Transactional
		void bookInTheCallersTransaction(long id) {
			this.sql.update("insert into entry values ('booking')");
		}

		@AsResult
		@RedissonLock
		@DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		String transferToNobody(long id) {
			this.sql.update("insert into entry values ('transfer')");
			throw new IllegalArgumentException("No such receiver");
		}

		@AsResult
		@Retried
		@RedissonLock
		@DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		String refundAtTheSecondAttempt(long id) {
			this.sql.update("insert into entry values ('refund')");
			Assert.isTrue(this.attempts.incrementAndGet() > 1, "The bank did not reply");
			return "done";
		}

	}

	@Aspect
	@Order(0)
	static class AspectWithOrderZero extends OwnAspect {

		AspectWithOrderZero(RedissonClient redisson, NewTransaction transaction) {
			super(redisson, transaction);
		}

	}

	@Aspect
	record Routing(int getOrder) implements Ordered {

		@Around("@annotation(annotation)")
		Object pickTheDatabase(ProceedingJoinPoint call, ForTheTenant annotation) throws Throwable {
			return ScopedValue.where(TENANT, "acme").call(call::proceed);
		}

	}

	@Aspect
	record Results(int getOrder) implements Ordered {

		@Around("@annotation(annotation)")
		Object answer(ProceedingJoinPoint call, AsResult annotation) throws Throwable {
			try {
				return call.proceed();
			}
			catch (IllegalArgumentException ex) {
				return "failed";
			}
		}

	}

	/**
	 * Stands in for Spring Retry, which {@code OrderedAspectTests} runs with the same
	 * order.
	 */
	@Aspect
	record Retries(int getOrder) implements Ordered {

		@Around("@annotation(annotation)")
		Object retry(ProceedingJoinPoint call, Retried annotation) throws Throwable {
			try {
				return call.proceed();
			}
			catch (IllegalArgumentException ex) {
				return call.proceed();
			}
		}

	}

	@EnableTransactionManagement
	static class Transactions {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface ForTheTenant {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface AsResult {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface Retried {

	}

}
