package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.transaction.PlainTransactions;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.aopalliance.intercept.MethodInterceptor;
import org.assertj.core.api.ThrowableAssertAlternative;
import org.hibernate.SessionFactory;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.resource.jdbc.spi.StatementInspector;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.target.HotSwappableTargetSource;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ClassUtils;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Hibernate on H2 with the entities of {@link Baskets} and the other fixtures, started
 * once for all tests. A test that starts another factory is tagged {@code full}.
 */
@ExtendWith(OutputCaptureExtension.class)
abstract class AbstractJpaTests {

	static final String WARNING = "protects no data that was read before it";

	private static final ThreadLocal<StatementInspector> INSPECTOR = ThreadLocal.withInitial(() -> (sql) -> sql);

	static final HikariDataSource POOL = pool();

	static final Class<?>[] TYPES = Stream
		.of(Baskets.class, Clubs.class, Columns.class, Courses.class, Loans.class, Teams.class)
		.flatMap((fixture) -> Stream.of(fixture.getDeclaredClasses()))
		.toArray(Class<?>[]::new);

	private static final EntityManagerFactory PLAIN = factory("create", TYPES);

	private static final HotSwappableTargetSource CURRENT = new HotSwappableTargetSource(PLAIN);

	static final EntityManagerFactory FACTORY = proxyOfCurrentFactory();

	final EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(FACTORY);

	final TransactionTemplate transaction = new TransactionTemplate(new JpaTransactionManager(FACTORY));

	final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private static HikariDataSource pool() {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl("jdbc:h2:mem:baskets");
		return pool;
	}

	private static EntityManagerFactory proxyOfCurrentFactory() {
		ProxyFactory proxy = new ProxyFactory(ClassUtils.getAllInterfaces(PLAIN));
		proxy.setTargetSource(CURRENT);
		return (EntityManagerFactory) proxy.getProxy();
	}

	/**
	 * Let the further tests use another factory, and return the former one. The other
	 * holder of {@link #commit} shares the cache of any factory but the first.
	 */
	static EntityManagerFactory swapFactory(EntityManagerFactory other) {
		return (EntityManagerFactory) CURRENT.swap(other);
	}

	static EntityManagerFactory factory(String schema, Class<?>... types) {
		return factory(schema, Map.of(), types);
	}

	static EntityManagerFactory factory(String schema, Map<String, ?> properties, Class<?>... types) {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(POOL);
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory
			.setManagedTypes(PersistenceManagedTypes.of(Stream.of(types).map(Class::getName).toArray(String[]::new)));
		factory.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", schema, "hibernate.generate_statistics", true,
				"hibernate.session.events.log", false, "hibernate.cache.region.factory_class",
				new LocalSecondLevelCache(), "hibernate.session_factory.statement_inspector",
				(StatementInspector) (sql) -> INSPECTOR.get().inspect(sql)));
		factory.setJpaPropertyMap(properties);
		factory.afterPropertiesSet();
		return factory.getObject();
	}

	/**
	 * Return a factory that Spring takes for another one, with the given data source.
	 */
	static EntityManagerFactory aliasOfFactory(DataSource source) {
		ProxyFactory alias = new ProxyFactory(FACTORY);
		alias.addAdvice((MethodInterceptor) (call) -> call.getMethod().getName().equals("getDataSource") ? source
				: call.proceed());
		return (EntityManagerFactory) alias.getProxy();
	}

	static EntityManagerFactory aliasWithRouter() {
		AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

			@Override
			protected Object determineCurrentLookupKey() {
				return "only";
			}

		};
		router.setTargetDataSources(Map.of("only", POOL));
		router.afterPropertiesSet();
		return aliasOfFactory(router);
	}

	static void disconnect(EntityManager view) {
		view.unwrap(SessionImplementor.class).getJdbcCoordinator().getLogicalConnection().manualDisconnect();
	}

	@BeforeEach
	void connect() {
		this.locks.setTransactionHooks(PlainTransactions.warningOfStaleReads());
	}

	@AfterEach
	void stop() {
		INSPECTOR.remove();
		this.locks.stop();
	}

	@BeforeEach
	void fillTables() {
		for (String table : List.of("Line", "Receipt", "Basket_phones", "Basket", "Item", "Booking", "Account_limits",
				"Account_codes", "Account", "Rate", "Price", "Legacy", "Place_boxes", "Shelf", "Place", "Shop_Label",
				"Shop", "Label", "Diary_entries", "Diary_words", "Diary_chapters", "Diary", "Vehicle", "DeliveryVan",
				"PhoneCall_pauses", "PhoneCall", "Sample")) {
			commit("delete from " + table);
		}
		commit("""
				insert into Basket (id, total, city) values (1, 100, 'Oslo');
				insert into Line (id, amount, basket_id) values (1, 1, 1), (2, 2, 1);
				insert into Item (id, sku, stock) values (1, 'sku-a1', 100);
				insert into Account (id, version, balance) values (900, 0, 100);
				insert into Rate (id, cents) values (1, 100);
				insert into Price (id, cents) values (1, 100);
				insert into Legacy (id, cents) values (1, 100)""");
		clearCache();
	}

	private static void clearCache() {
		FACTORY.unwrap(SessionFactory.class).getCache().evictAllRegions();
	}

	/**
	 * Write as another holder does, on a connection of its own.
	 */
	static void commit(String sql) {
		try (Connection connection = POOL.getConnection()) {
			connection.createStatement().execute(sql);
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
		if (CURRENT.getTarget() != PLAIN) {
			clearCache();
		}
	}

	static List<String> column(String sql) {
		return new JdbcTemplate(POOL).queryForList(sql, String.class);
	}

	/**
	 * Read or rewrite each further statement of this test before Hibernate sends it.
	 */
	static void beforeEachStatement(StatementInspector inspector) {
		INSPECTOR.set(inspector);
	}

	static long queriesOf(Runnable action) {
		FACTORY.unwrap(SessionFactory.class).getStatistics().clear();
		action.run();
		return FACTORY.unwrap(SessionFactory.class).getStatistics().getPrepareStatementCount();
	}

	/**
	 * Run code inside a lock that names no entity.
	 */
	<T> T locked(String key, Supplier<T> code) {
		return this.locks.execute(LockSpec.of("test", key), (lease) -> code.get());
	}

	void inLock(Runnable code) {
		locked("any", () -> {
			code.run();
			return "done";
		});
	}

	void inTransaction(Runnable action) {
		this.transaction.executeWithoutResult((status) -> action.run());
	}

	/**
	 * Expect the transaction of a caller to fail with a conflict.
	 */
	ThrowableAssertAlternative<OptimisticLockingFailureException> assertConflictIn(Runnable caller) {
		return assertThatExceptionOfType(OptimisticLockingFailureException.class)
			.isThrownBy(() -> inTransaction(caller));
	}

	static void inView(EntityManagerFactory factory, Consumer<EntityManager> action) {
		inView(factory, factory.createEntityManager(), action);
	}

	static void inView(EntityManagerFactory factory, EntityManager entityManager, Consumer<EntityManager> action) {
		try (entityManager) {
			TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(entityManager));
			action.accept(entityManager);
		}
		finally {
			TransactionSynchronizationManager.unbindResource(factory);
		}
	}

}
