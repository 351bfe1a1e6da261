package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiConsumer;

import javax.sql.DataSource;

import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.transaction.PlainTransactions;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Transient;
import org.aopalliance.intercept.MethodInterceptor;
import org.hibernate.Session;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.dao.DataRetrievalFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that an up-front reload leaves no state in a connection whose pool resets
 * nothing, as Tomcat's does by default. H2 runs the dialects of the other databases.
 */
@Tag("internals")
class ReloadTransactionTests {

	private final String url = "jdbc:h2:mem:" + UUID.randomUUID();

	private final JdbcTemplate otherWriter = new JdbcTemplate(new DriverManagerDataSource(this.url));

	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private Connection connection;

	private DataSource pool;

	private boolean commitFails;

	@BeforeEach
	void setUp() throws SQLException {
		this.locks.setTransactionHooks(PlainTransactions.warningOfStaleReads());
		this.connection = DriverManager.getConnection(this.url);
		ProxyFactory failing = new ProxyFactory(this.connection);
		failing.addAdvice((MethodInterceptor) (call) -> {
			if (this.commitFails && call.getMethod().getName().equals("commit")) {
				throw new SQLException("The commit has failed on purpose", "40001");
			}
			return call.proceed();
		});
		this.pool = new SingleConnectionDataSource((Connection) failing.getProxy(), true);
		this.otherWriter.execute("create table Crate (id bigint primary key, stock int) as values (1, 100), (2, 100)");
	}

	@AfterEach
	void tearDown() throws SQLException {
		this.locks.stop();
		this.connection.close();
	}

	@ParameterizedTest
	@ValueSource(strings = { "MariaDB", "PostgreSQL" })
	void connectionThatACallbackReturnsHasAutoCommitAndKeepsItsWrites(String database) throws SQLException {
		inRequest(database, (view, crate) -> {
			crate.onLoad = () -> {
				writeSecondStock(view);
				query(view);
			};
			reload(crate);
		});
		assertThat(this.connection.getAutoCommit()).isTrue();
		assertThat(secondStock(this.otherWriter)).isEqualTo(7);
	}

	@Test
	void connectionIsLeftAloneOnceACallbackHasReturnedIt() throws SQLException {
		JdbcTemplate nextUser = new JdbcTemplate(this.pool);
		inRequest("MariaDB", (view, crate) -> {
			crate.onLoad = () -> {
				query(view);
				nextUser.execute("set autocommit off; update Crate set stock = 7 where id = 2");
			};
			reload(crate);
		});
		assertThat(secondStock(this.otherWriter)).as("not committed yet").isEqualTo(100);
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void failedCommitFailsTheCallAndRestoresAutoCommit(boolean callbackReturnsConnection) throws SQLException {
		inRequest("MariaDB", (view, crate) -> {
			if (callbackReturnsConnection) {
				crate.onLoad = () -> query(view);
			}
			this.commitFails = true;
			assertThatExceptionOfType(DataRetrievalFailureException.class).isThrownBy(() -> reload(crate))
				.withMessageContaining("failed on purpose");
		});
		assertThat(this.connection.getAutoCommit()).isTrue();
	}

	@ParameterizedTest
	@CsvSource({ "H2, false", "MariaDB, false", "MariaDB, true", "PostgreSQL, false", "PostgreSQL, true" })
	void connectionWithoutAutoCommitReturnsWithoutTheSnapshotOfTheReload(String database,
			boolean callbackReturnsConnection) throws SQLException {
		this.connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
		this.connection.setAutoCommit(false);
		inRequest(database, (view, crate) -> {
			if (callbackReturnsConnection) {
				crate.onLoad = () -> query(view);
			}
			reload(crate);
		});
		this.otherWriter.update("update Crate set stock = 7");
		assertThat(this.connection.getAutoCommit()).isFalse();
		assertThat(secondStock(new JdbcTemplate(this.pool))).isEqualTo(7);
	}

	@Test
	void uncommittedWriteOnAConnectionOfTheApplicationIsNotRolledBack() throws SQLException {
		this.connection.setAutoCommit(false);
		inRequest("PostgreSQL", (view, crate) -> {
			crate.onLoad = () -> query(view);
			writeSecondStock(view);
			reload(crate);
		});
		this.connection.commit();
		assertThat(secondStock(this.otherWriter)).isEqualTo(7);
	}

	@Test
	void transactionOfTheCallerOnTheSameConnectionIsNotRolledBack() {
		inRequest("MariaDB", (view, crate) -> new TransactionTemplate(new DataSourceTransactionManager(this.pool))
			.executeWithoutResult((status) -> {
				new JdbcTemplate(this.pool).update("update Crate set stock = 7 where id = 2");
				reload(crate);
			}));
		assertThat(secondStock(this.otherWriter)).isEqualTo(7);
	}

	private void inRequest(String database, BiConsumer<EntityManager, Crate> request) {
		LocalContainerEntityManagerFactoryBean bean = new LocalContainerEntityManagerFactoryBean();
		bean.setDataSource(this.pool);
		bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		bean.setManagedTypes(PersistenceManagedTypes.of(Crate.class.getName()));
		bean.setJpaPropertyMap(Map.of("hibernate.dialect", "org.hibernate.dialect.%sDialect".formatted(database),
				"hibernate.boot.allow_jdbc_metadata_access", false, "hibernate.connection.handling_mode",
				"DELAYED_ACQUISITION_AND_RELEASE_AFTER_TRANSACTION"));
		bean.afterPropertiesSet();
		try (EntityManagerFactory factory = bean.getObject()) {
			AbstractJpaTests.inView(factory, (view) -> {
				view.getTransaction().begin();
				Crate crate = view.find(Crate.class, 1L);
				view.getTransaction().commit();
				request.accept(view, crate);
			});
		}
	}

	private void reload(Crate crate) {
		this.otherWriter.update("update Crate set stock = 50 where id = 1");
		this.locks.acquire(LockSpec.of("crate", 1)).release();
		assertThat(crate.stock).isEqualTo(50);
	}

	/**
	 * Run a query, after which Hibernate returns its connection.
	 */
	private static void query(EntityManager view) {
		view.createQuery("select count(*) from Crate").getSingleResult();
	}

	private static void writeSecondStock(EntityManager view) {
		view.unwrap(Session.class)
			.doWork((same) -> same.createStatement().execute("update Crate set stock = 7 where id = 2"));
	}

	private static int secondStock(JdbcTemplate database) {
		return database.queryForObject("select stock from Crate where id = 2", Integer.class);
	}

	@Entity(name = "Crate")
	static class Crate {

		@Id
		long id;

		int stock;

		@Transient
		Runnable onLoad;

		@PostLoad
		void loaded() {
			if (this.onLoad != null) {
				this.onLoad.run();
			}
		}

	}

}
