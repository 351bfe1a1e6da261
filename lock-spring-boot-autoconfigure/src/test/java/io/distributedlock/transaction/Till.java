package io.distributedlock.transaction;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.support.AopUtils;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

/**
 * A balance in H2, behind a pool and a driver whose calls a test can disturb.
 */
final class Till implements AutoCloseable {

	private final String url = "jdbc:h2:mem:%s;DB_CLOSE_DELAY=-1".formatted(UUID.randomUUID());

	private final JdbcTemplate direct = new JdbcTemplate(new DriverManagerDataSource(this.url));

	private final HikariDataSource pool = new HikariDataSource();

	private final List<Connection> cut = new CopyOnWriteArrayList<>();

	private final @Nullable EntityManagerFactory factory;

	private final AbstractPlatformTransactionManager manager;

	/**
	 * Runs before each call of a connection of the driver.
	 */
	volatile Fault fault = Fault.NONE;

	Till(Access access) {
		this.direct.execute("create table Cash (id int primary key, cents int); insert into Cash values (1, 0)");
		this.pool.setMinimumIdle(0);
		this.pool.setDataSource(new DriverManagerDataSource(this.url) {

			@Override
			public Connection getConnection() throws SQLException {
				Connection real = super.getConnection();
				return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(),
						new Class<?>[] { Connection.class },
						(proxy, method, arguments) -> call(real, method, arguments));
			}

		});
		this.factory = (access != Access.JDBC) ? factory(access) : null;
		this.manager = (this.factory != null) ? new JpaTransactionManager(this.factory)
				: new JdbcTransactionManager(this.pool);
	}

	private @Nullable Object call(Connection real, Method method, Object[] arguments) throws Throwable {
		try {
			if (!this.cut.contains(real)) {
				this.fault.before(method.getName());
				return AopUtils.invokeJoinpointUsingReflection(real, method, arguments);
			}
		}
		catch (Cut ex) {
			this.cut.add(real);
		}
		return switch (method.getName()) {
			case "isClosed" -> true;
			case "close", "abort" -> null;
			case "toString", "hashCode" -> method.invoke(real);
			default -> throw new Cut();
		};
	}

	private EntityManagerFactory factory(Access access) {
		LocalContainerEntityManagerFactoryBean bean = new LocalContainerEntityManagerFactoryBean();
		bean.setDataSource(this.pool);
		bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		bean.setManagedTypes(PersistenceManagedTypes.of(Cash.class.getName()));
		if (access == Access.HIBERNATE_THAT_RELEASES) {
			bean.setJpaPropertyMap(
					Map.of("hibernate.connection.handling_mode", "DELAYED_ACQUISITION_AND_RELEASE_AFTER_TRANSACTION"));
		}
		bean.afterPropertiesSet();
		return bean.getObject();
	}

	AbstractPlatformTransactionManager manager() {
		return this.manager;
	}

	/**
	 * Read the balance and write it back with one cent more, in the current transaction.
	 */
	void deposit() {
		if (this.factory != null) {
			EntityManagerFactoryUtils.getTransactionalEntityManager(this.factory).find(Cash.class, 1).cents++;
		}
		else {
			JdbcTemplate sql = new JdbcTemplate(this.pool);
			sql.update("update Cash set cents = ?", sql.queryForObject("select cents from Cash", Integer.class) + 1);
		}
	}

	int balance() {
		return this.direct.queryForObject("select cents from Cash", Integer.class);
	}

	/**
	 * Let the database finish the commits whose clients have lost their connections.
	 */
	void finishCommits() throws SQLException {
		for (Connection connection : new ArrayList<>(this.cut)) {
			connection.commit();
		}
	}

	@Override
	public void close() {
		this.fault = Fault.NONE;
		if (this.factory != null) {
			this.factory.close();
		}
		this.pool.close();
		this.direct.execute("shutdown");
	}

	enum Access {

		JDBC, HIBERNATE, HIBERNATE_THAT_RELEASES

	}

	@FunctionalInterface
	interface Fault {

		Fault NONE = (method) -> {
		};

		void before(String method) throws Exception;

		static Fault at(String failing, Exception failure) {
			return (method) -> {
				if (method.equals(failing)) {
					throw failure;
				}
			};
		}

	}

	/**
	 * Closes a connection for its client, but leaves its transaction open in the
	 * database.
	 */
	static final class Cut extends SQLException {

		Cut() {
			super("The connection is cut", "08006");
		}

	}

	@Entity(name = "Cash")
	static class Cash {

		@Id
		int id;

		int cents;

	}

}
