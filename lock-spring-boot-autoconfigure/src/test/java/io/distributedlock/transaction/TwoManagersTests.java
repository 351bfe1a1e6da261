package io.distributedlock.transaction;

import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests locked methods of one transaction manager, the shop, that are called inside a
 * transaction of another, the archive, or from its listener.
 */
@Tag("internals")
@TestInstance(Lifecycle.PER_CLASS)
class TwoManagersTests {

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final HikariDataSource pool = new HikariDataSource();

	private final JdbcTemplate database = new JdbcTemplate(this.pool);

	private final JdbcTransactionManager shop = new JdbcTransactionManager(this.pool);

	private final JdbcTransactionManager archive = new JdbcTransactionManager(new DelegatingDataSource(this.pool));

	private final JdbcTransactionManager audit = new JdbcTransactionManager(new DelegatingDataSource(this.pool));

	private JdbcTemplate nextHolder;

	private Wallets wallets;

	private int id;

	@BeforeAll
	void start() {
		this.pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
		this.database.execute("create table credit (wallet int)");
		this.nextHolder = new JdbcTemplate(new DriverManagerDataSource(this.pool.getJdbcUrl()));
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(this.context);
		this.context.registerBean("shop", JdbcTransactionManager.class, () -> this.shop,
				(definition) -> definition.setPrimary(true));
		this.context.registerBean("archive", JdbcTransactionManager.class, () -> this.archive);
		this.context.registerBean("audit", JdbcTransactionManager.class, () -> this.audit);
		this.context.register(Listener.class, Wallets.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.wallets = this.context.getBean(Wallets.class);
	}

	@AfterAll
	void stop() {
		try (this.pool) {
			this.context.close();
		}
	}

	@BeforeEach
	void useNewWallet() {
		this.id++;
	}

	@ParameterizedTest
	@EnumSource
	void openTransactionKeepsTheLockOfAMethodThatJoinsIt(Caller caller) {
		in(this.shop, () -> {
			call(caller, () -> this.wallets.joined(this.id, this::credit));
			assertThat(stored()).isZero();
			assertThat(isHeld()).isTrue();
		});
		assertThat(stored()).isOne();
		assertThat(isHeld()).isFalse();
	}

	@Test
	void methodThatJoinsAnOpenTransactionCausesNoWarningOfALateWrite() {
		try (OwnLog log = new OwnLog()) {
			in(this.shop, () -> afterCommit(this.archive, () -> this.wallets.watched(this::credit)));
			assertThat(log.warnings()).isEmpty();
		}
	}

	@ParameterizedTest
	@EnumSource
	void markDoesNotSurviveTheRollbackOfTheJoinedTransaction(Caller caller) {
		rolledBack(this.shop, () -> call(caller, this::creditOnce));
		assertThat(isHeld()).isFalse();
		creditOnce();
		assertThat(stored()).isOne();
	}

	@ParameterizedTest
	@EnumSource
	void markRefusesDuplicatesBeforeAndAfterTheCommit(Caller caller) {
		in(this.shop, () -> {
			call(caller, this::creditOnce);
			assertDuplicate();
		});
		assertDuplicate();
		assertThat(stored()).isOne();
	}

	@Test
	void markDoesNotSurviveTheRollbackOfTheInnerTransactionEither() {
		in(this.shop, () -> rolledBack(this.archive, () -> this.wallets.once(this.id, Thread::yield)));
		creditOnce();
		assertThat(stored()).isOne();
	}

	@Test
	void methodWithASavepointJoinsTheOpenTransactionToo() {
		in(this.shop, () -> {
			afterCommit(this.archive, () -> this.wallets.nested(this.id, this::credit));
			assertThat(isHeld()).isTrue();
		});
		assertThat(stored()).isOne();
		assertThat(isHeld()).isFalse();
	}

	@Test
	void listenerThatDoesNotWriteInTheOpenTransactionReleasesItsLocksAtOnce() {
		in(this.shop, () -> afterCommit(this.archive, () -> {
			this.wallets.bare(this.id, Thread::yield);
			this.wallets.reading(this.id);
			this.wallets.apart(this.id, this::credit);
			this.wallets.inArchive(this.id, Thread::yield);
			assertThat(isHeld()).isFalse();
			assertThat(stored()).isOne();
		}));
	}

	@Test
	void laterLockOfTheListenerIsNotKept() {
		LockSpec mail = LockSpec.of("mail", this.id);
		in(this.shop, () -> afterCommit(this.archive, () -> {
			this.wallets.joined(this.id, this::credit);
			locks().executeWithoutResult(mail, (_) -> Thread.yield());
			assertThat(locks().inspect(mail).held()).isFalse();
		}));
	}

	@Test
	void methodThatCommitsOnItsOwnKeepsItsMarkDespiteTheRollbackOfASuspendedTransaction() {
		rolledBack(this.shop, () -> {
			afterCommit(this.archive, () -> in(this.shop, Propagation.NOT_SUPPORTED, this::creditOnce));
			assertThat(stored()).isOne();
		});
		assertDuplicate();
	}

	@Test
	void listenerOfAnInnerTransactionOfTheSameManagerDoesNotJoinTheOuterOne() {
		in(this.shop, () -> {
			afterCommit(this.shop, () -> this.wallets.joined(this.id, this::credit));
			assertThat(stored()).isOne();
			assertThat(isHeld()).isFalse();
		});
	}

	@Test
	void writeInACompletedTransactionIsCommittedBeforeTheReleaseInsideOneOfAnotherManager() {
		afterCommit(this.shop, () -> in(this.archive, () -> {
			this.wallets.joined(this.id, this::credit);
			assertThat(stored()).isOne();
			this.wallets.bare(this.id, this::credit);
			assertThat(stored()).isEqualTo(2);
		}));
	}

	@Test
	void rollbackOfTheOtherManagerDoesNotDelayThatCommit() {
		afterCommit(this.shop, () -> {
			rolledBack(this.archive, () -> this.wallets.joined(this.id, this::credit));
			assertThat(stored()).isOne();
			assertThat(isHeld()).isFalse();
		});
	}

	@Test
	void methodOfTheOtherManagerLeavesTheListenersConnectionAlone() {
		afterCommit(this.shop, () -> {
			credit();
			in(this.archive, () -> this.wallets.inArchive(this.id, Thread::yield));
			assertThat(stored()).isZero();
		});
	}

	@Test
	void writeInACompletedTransactionIsCommittedAlsoInsideAMethodThatJoinsAnOpenOne() {
		in(this.archive, () -> afterCommit(this.shop, () -> {
			this.wallets.inArchive(-this.id, () -> this.wallets.joined(this.id, this::credit));
			assertThat(stored()).isOne();
		}));
	}

	private void call(Caller caller, Runnable method) {
		switch (caller) {
			case LISTENER -> afterCommit(this.archive, method);
			case LISTENER_WITH_FACADE -> afterCommit(this.archive, () -> in(this.shop, Propagation.REQUIRED, method));
			case LISTENER_WITHOUT_TRANSACTION ->
				afterCommit(this.archive, () -> in(this.archive, Propagation.NOT_SUPPORTED, method));
			case LISTENER_INSIDE_A_THIRD_MANAGER -> in(this.audit, () -> afterCommit(this.archive, method));
			case CALLBACK -> in(this.archive,
					() -> TransactionSynchronizationManager.registerSynchronization(new AfterCommit(method)));
			case TRANSACTION -> in(this.archive, method);
			case SUSPENDED_TRANSACTION -> in(this.archive, () -> in(this.archive, Propagation.NOT_SUPPORTED, method));
		}
	}

	/**
	 * Run code in a listener, and fail with what Spring would only log.
	 */
	private void afterCommit(PlatformTransactionManager manager, Runnable code) {
		AtomicReference<Throwable> failure = new AtomicReference<>(new AssertionError("The listener has not run"));
		in(manager, () -> this.context.publishEvent(new Committed(() -> failure.set(catchThrowable(code::run)))));
		assertThat(failure.get()).isNull();
	}

	private static void in(PlatformTransactionManager manager, Runnable code) {
		in(manager, Propagation.REQUIRES_NEW, code);
	}

	private static void in(PlatformTransactionManager manager, Propagation propagation, Runnable code) {
		TransactionTemplate template = new TransactionTemplate(manager);
		template.setPropagationBehavior(propagation.value());
		template.executeWithoutResult((_) -> code.run());
	}

	private static void rolledBack(PlatformTransactionManager manager, Runnable code) {
		new TransactionTemplate(manager).executeWithoutResult((status) -> {
			code.run();
			status.setRollbackOnly();
		});
	}

	private void assertDuplicate() {
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(this::creditOnce);
	}

	private void creditOnce() {
		this.wallets.once(this.id, this::credit);
	}

	private void credit() {
		this.database.update("insert into credit values (?)", this.id);
	}

	private int stored() {
		return this.nextHolder.queryForObject("select count(*) from credit where wallet = ?", Integer.class, this.id);
	}

	private boolean isHeld() {
		return locks().inspect(LockSpec.of("wallet", this.id)).held();
	}

	private LockOperations locks() {
		return this.context.getBean(LockOperations.class);
	}

	/**
	 * The code of the archive that calls the locked method.
	 */
	enum Caller {

		LISTENER, LISTENER_WITH_FACADE, LISTENER_WITHOUT_TRANSACTION, LISTENER_INSIDE_A_THIRD_MANAGER, CALLBACK,
		TRANSACTION, SUSPENDED_TRANSACTION

	}

	record Committed(Runnable work) {
	}

	private record AfterCommit(Runnable work) implements TransactionSynchronization {

		@Override
		public void afterCommit() {
			this.work.run();
		}

	}

	@EnableTransactionManagement
	static class Listener {

		@TransactionalEventListener
		void on(Committed event) {
			event.work().run();
		}

	}

	static class Wallets {

		@DistributedLock(name = "wallet", key = "#id")
		@Transactional
		void joined(int id, Runnable work) {
			work.run();
		}

		/**
		 * Only one test calls this, because each method causes one warning at most.
		 */
		@DistributedLock(name = "watched")
		@Transactional
		void watched(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet", key = "#id", onceFor = "1h")
		@Transactional
		void once(int id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet", key = "#id")
		@Transactional(propagation = Propagation.NESTED)
		void nested(int id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet", key = "#id")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void apart(int id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet", key = "#id")
		@Transactional(readOnly = true)
		void reading(int id) {
		}

		@DistributedLock(name = "wallet", key = "#id")
		void bare(int id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "wallet", key = "#id")
		@Transactional("archive")
		void inArchive(int id, Runnable work) {
			work.run();
		}

	}

}
