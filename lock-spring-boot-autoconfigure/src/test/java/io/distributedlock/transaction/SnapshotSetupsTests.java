package io.distributedlock.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.OwnLog;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.TransactionManagementConfigurer;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionPhase;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests the refusal of snapshots beside listeners, routers, late connections and a second
 * transaction manager.
 */
@Tag("internals")
class SnapshotSetupsTests {

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final HikariDataSource repeatable = pool("TRANSACTION_REPEATABLE_READ");

	private final HikariDataSource committed = pool("TRANSACTION_READ_COMMITTED");

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final AtomicInteger runs = new AtomicInteger();

	private static HikariDataSource pool(String level) {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
		pool.setTransactionIsolation(level);
		pool.setAutoCommit(false);
		pool.setMinimumIdle(1);
		return pool;
	}

	@BeforeEach
	void register() {
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(this.context);
		this.context.register(Transactions.class, Seats.class, HallSeats.class, DistributedLockAutoConfiguration.class);
	}

	@AfterEach
	void close() {
		try (this.repeatable; this.committed) {
			this.context.close();
		}
	}

	@Test
	void listenerWithItsOwnTransactionGetsOnlyTheWarning() {
		PlatformTransactionManager manager = start(new JdbcTransactionManager(this.repeatable));
		Runnable readAndLock = () -> {
			read(this.repeatable);
			lock();
		};
		in(manager, () -> this.context.publishEvent(new Ordered(readAndLock)));
		assertThat(this.runs).hasValue(1);
		assertThat(this.log.warnings()).anyMatch((warning) -> warning.contains("protects no data"));
		assertRefused(() -> in(manager, readAndLock));
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void refusalBeforeTheCommitRollsTheTransactionBack(boolean inOwnTransaction) {
		// This pool commits whatever is left when Spring restores auto-commit
		this.repeatable.setAutoCommit(true);
		JdbcTemplate sql = new JdbcTemplate(this.repeatable);
		sql.execute("create table purchase (id int)");
		PlatformTransactionManager manager = start(new JdbcTransactionManager(this.repeatable));
		TransactionTemplate own = new TransactionTemplate(manager);
		own.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		Runnable listener = inOwnTransaction ? () -> own.executeWithoutResult((status) -> lock()) : this::lock;
		Throwable refusal = catchThrowable(() -> in(manager, () -> sql.update("insert into purchase values (1)"),
				() -> this.context.publishEvent(new Committing(listener))));
		assertThat(sql.queryForList("select id from purchase")).isEmpty();
		assertThat(refusal).isInstanceOf(IllegalStateException.class).hasMessageContaining("as of the first read");
	}

	@Test
	void lockDoesNotMakeHibernateConnect() {
		PlatformTransactionManager manager = start(jpa(this.repeatable));
		in(manager, () -> seats().joined(() -> assertThat(connections()).isZero()));
		assertRefused(() -> in(manager, () -> read(this.repeatable), this::lock));
	}

	@Test
	void lockDoesNotMakeALazyDataSourceConnect() {
		DataSource lazy = new LazyConnectionDataSourceProxy(this.repeatable);
		PlatformTransactionManager manager = start(new JdbcTransactionManager(lazy));
		read(lazy);
		in(manager, () -> seats().joined(() -> assertThat(connections()).isZero()));
		assertRefused(() -> in(manager, () -> read(lazy), this::lock));
	}

	@ParameterizedTest
	@ValueSource(strings = { "repeatable committed repeatable", "committed repeatable committed" })
	void eachDatabaseOfARouterDecidesForItself(String sequence) {
		AtomicReference<String> route = new AtomicReference<>();
		AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

			@Override
			protected Object determineCurrentLookupKey() {
				return route.get();
			}

		};
		router.setTargetDataSources(Map.of("repeatable", this.repeatable, "committed", this.committed));
		router.afterPropertiesSet();
		PlatformTransactionManager manager = start(new JdbcTransactionManager(router));
		for (String database : sequence.split(" ")) {
			route.set(database);
			Runnable sale = () -> in(manager, () -> read(router), this::lock);
			if (database.equals("repeatable")) {
				assertRefused(sale);
			}
			else {
				sale.run();
			}
		}
	}

	@Test
	void connectionIsAskedOnceInEachTransaction() {
		AtomicInteger questions = new AtomicInteger();
		DataSource source = countingQuestions(this.committed, questions);
		PlatformTransactionManager manager = start(jpa(source));
		questions.set(0);
		in(manager, () -> read(source), this::lock, () -> lock("other"), () -> lock("third"));
		assertThat(questions).hasValue(1);
	}

	@Test
	void reenteredLocksOfAFacadeShareOneQuestion() {
		AtomicInteger questions = new AtomicInteger();
		DataSource source = countingQuestions(this.repeatable, questions);
		start(jpa(source));
		questions.set(0);
		seats().joined(() -> {
			read(source);
			List.of(1, 2, 3).forEach((each) -> lock());
		});
		assertThat(questions).hasValue(1);
	}

	@Test
	void methodThatSuspendsTheSnapshotIsAllowedBesideASecondManager() {
		PlatformTransactionManager halls = addHalls();
		PlatformTransactionManager manager = start(new JdbcTransactionManager(this.repeatable));
		in(manager, () -> read(this.repeatable), () -> seats().outside(this.runs::incrementAndGet),
				() -> seats().apart(this.runs::incrementAndGet));
		in(halls, () -> seats().outsideHalls(this.runs::incrementAndGet),
				() -> this.context.getBean(HallSeats.class).apart(this.runs::incrementAndGet));
		assertThat(this.runs).hasValue(4);
		assertThat(this.log.warnings()).noneMatch((warning) -> warning.contains("protects no data"));
	}

	@Test
	void methodThatSuspendsOnlyAnotherManagersTransactionIsRefused() {
		PlatformTransactionManager halls = addHalls();
		PlatformTransactionManager manager = start(new JdbcTransactionManager(this.repeatable));
		Runnable work = this.runs::incrementAndGet;
		assertRefused(() -> in(halls, () -> seats().apart(work)));
		assertRefused(() -> in(halls, () -> in(manager, () -> seats().apart(work))));
		assertRefused(() -> in(manager, () -> seats().outsideHalls(work)));
		assertRefused(() -> in(manager, () -> this.context.getBean(HallSeats.class).apart(work)));
		assertThat(this.runs).hasValue(0);
	}

	@Test
	void configurerChoosesTheManagerOfAMethod() {
		PlatformTransactionManager halls = addHalls();
		this.context.registerBean(TransactionManagementConfigurer.class, () -> () -> halls);
		PlatformTransactionManager primary = start(new JdbcTransactionManager(this.repeatable));
		in(halls, () -> seats().apart(this.runs::incrementAndGet));
		assertRefused(() -> in(primary, () -> seats().apart(this.runs::incrementAndGet)));
		assertThat(this.runs).hasValue(1);
	}

	private PlatformTransactionManager addHalls() {
		// Another key for the resources, so that neither manager sees the other
		JdbcTransactionManager halls = new JdbcTransactionManager(new DelegatingDataSource(this.repeatable));
		this.context.registerBean("halls", PlatformTransactionManager.class, () -> halls);
		return halls;
	}

	private PlatformTransactionManager start(PlatformTransactionManager manager) {
		this.context.registerBean("main", PlatformTransactionManager.class, () -> manager,
				(definition) -> definition.setPrimary(true));
		this.context.refresh();
		return manager;
	}

	/**
	 * Return a manager whose transactions connect at their first statement.
	 */
	private static JpaTransactionManager jpa(DataSource source) {
		LocalContainerEntityManagerFactoryBean unit = new LocalContainerEntityManagerFactoryBean();
		unit.setDataSource(source);
		unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		unit.setManagedTypes(PersistenceManagedTypes.of());
		unit.setJpaPropertyMap(Map.of("hibernate.connection.provider_disables_autocommit", true));
		unit.afterPropertiesSet();
		return new JpaTransactionManager(unit.getObject());
	}

	private static DataSource countingQuestions(DataSource target, AtomicInteger questions) {
		return new DelegatingDataSource(target) {

			@Override
			public Connection getConnection() throws SQLException {
				ProxyFactory connection = new ProxyFactory(super.getConnection());
				connection.addAdvice((MethodInterceptor) (call) -> {
					if (call.getMethod().getName().equals("getTransactionIsolation")) {
						questions.incrementAndGet();
					}
					return call.proceed();
				});
				return (Connection) connection.getProxy();
			}

		};
	}

	private static void in(PlatformTransactionManager manager, Runnable... steps) {
		new TransactionTemplate(manager).executeWithoutResult((status) -> List.of(steps).forEach(Runnable::run));
	}

	private static void read(DataSource source) {
		new JdbcTemplate(source).queryForList("select 1");
	}

	private void lock() {
		seats().joined(this.runs::incrementAndGet);
	}

	private void lock(String key) {
		this.context.getBean(LockOperations.class).acquire(LockSpec.of(key)).release();
	}

	private Seats seats() {
		return this.context.getBean(Seats.class);
	}

	private int connections() {
		return this.repeatable.getHikariPoolMXBean().getActiveConnections();
	}

	private static void assertRefused(Runnable call) {
		assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(call::run)
			.withMessageContaining("as of the first read");
	}

	record Ordered(Runnable work) {
	}

	record Committing(Runnable work) {
	}

	@EnableTransactionManagement
	static class Transactions {

		@TransactionalEventListener(phase = TransactionPhase.BEFORE_COMMIT)
		void on(Committing event) {
			event.work().run();
		}

		@TransactionalEventListener
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void on(Ordered event) {
			event.work().run();
		}

	}

	static class Seats {

		@DistributedLock(name = "seats")
		@Transactional
		void joined(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "seats")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void apart(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "outside")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		void outside(Runnable work) {
			work.run();
		}

		@DistributedLock(name = "outside")
		@Transactional(transactionManager = "halls", propagation = Propagation.NOT_SUPPORTED)
		void outsideHalls(Runnable work) {
			work.run();
		}

	}

	@Qualifier("halls")
	static class HallSeats {

		@DistributedLock(name = "halls")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void apart(Runnable work) {
			work.run();
		}

	}

}
