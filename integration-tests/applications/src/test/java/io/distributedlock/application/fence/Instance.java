package io.distributedlock.application.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.function.LongConsumer;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.application.database.SqlFilter;
import io.distributedlock.application.fence.Wallets.Balances;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.resource.transaction.spi.TransactionCoordinator;
import org.hibernate.resource.transaction.spi.TransactionObserver;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An instance of the application, with a store of its own: it never learns that another
 * instance has its lock, as after a failover. Its tokens begin at 1.
 */
final class Instance implements AutoCloseable {

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final HikariDataSource pool = new HikariDataSource() {

		@Override
		public Connection getConnection() throws SQLException {
			SqlFilter current = Instance.this.parser;
			return (current != null) ? current.around(super.getConnection()) : super.getConnection();
		}

	};

	private final AbstractPlatformTransactionManager manager;

	final JdbcTemplate sql = new JdbcTemplate(this.pool);

	final Balances balances;

	volatile @Nullable SqlFilter parser;

	volatile LongConsumer afterRead = (balance) -> Thread.yield();

	volatile Runnable afterCheck = Thread::yield;

	volatile Runnable afterRollback = Thread::yield;

	/**
	 * Start an instance. That with JPA has no auto-commit.
	 */
	Instance(String url, boolean jpa, int connections) {
		this(url, jpa, connections, new MemoryLockStore());
	}

	Instance(String url, boolean jpa, int connections, LockStore store) {
		this.pool.setJdbcUrl(url);
		this.pool.setMaximumPoolSize(connections);
		this.pool.setAutoCommit(!jpa);
		EntityManagerFactory factory = jpa ? factory() : null;
		this.manager = jpa ? new JpaTransactionManager(factory) : new JdbcTransactionManager(this.pool);
		this.balances = jpa ? new Entities(SharedEntityManagerCreator.createSharedEntityManager(factory))
				: new Rows(this.sql);
		TestPropertyValues
			.of("distributed-lock.store=memory", "distributed-lock.fence.initialize-schema=always",
					"distributed-lock.wait-time=60s", "distributed-lock.fence.timeout=2s")
			.applyTo(this.context);
		this.context.registerBean(LockStore.class, () -> store);
		this.context.registerBean(AbstractPlatformTransactionManager.class, () -> this.manager);
		this.context.registerBean(Wallets.class,
				() -> new Wallets(this.balances, (balance) -> this.afterRead.accept(balance)));
		this.context.register(Transactions.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.manager.addListener(new TransactionExecutionListener() {

			@Override
			public void beforeCommit(TransactionExecution transaction) {
				if (factory != null) {
					afterCheckOfHibernate(factory);
				}
				else {
					Instance.this.afterCheck.run();
				}
			}

			@Override
			public void afterRollback(TransactionExecution transaction, @Nullable Throwable failure) {
				Instance.this.afterRollback.run();
			}

		});
	}

	/**
	 * The check is part of Hibernate's commit, so only a later observer follows it.
	 */
	private void afterCheckOfHibernate(EntityManagerFactory factory) {
		TransactionCoordinator coordinator = EntityManagerFactoryUtils.getTransactionalEntityManager(factory)
			.unwrap(SessionImplementor.class)
			.getTransactionCoordinator();
		coordinator.addObserver(new TransactionObserver() {

			@Override
			public void afterBegin() {
			}

			@Override
			public void beforeCompletion() {
				Instance.this.afterCheck.run();
			}

			@Override
			public void afterCompletion(boolean successful, boolean delayed) {
				coordinator.removeObserver(this);
			}

		});
	}

	private EntityManagerFactory factory() {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(this.pool);
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory.setManagedTypes(PersistenceManagedTypes.of(List.of(Wallet.class.getName()), List.of()));
		factory.afterPropertiesSet();
		return factory.getObject();
	}

	void reset() {
		this.parser = null;
		this.afterRead = (balance) -> Thread.yield();
		this.afterCheck = Thread::yield;
		this.afterRollback = Thread::yield;
	}

	Wallets wallets() {
		return this.context.getBean(Wallets.class);
	}

	LockOperations locks() {
		return this.context.getBean(LockOperations.class);
	}

	void forceRelease(LockSpec lock) {
		this.context.getBean(LockTemplate.class).forceRelease(lock.key()).toCompletableFuture().join();
	}

	TransactionTemplate transaction() {
		return new TransactionTemplate(this.manager);
	}

	@Override
	public void close() {
		this.context.close();
		this.pool.close();
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement(proxyTargetClass = true)
	static class Transactions {

	}

	private record Rows(JdbcTemplate sql) implements Balances {

		@Override
		public long read(long id) {
			return this.sql.queryForObject("select cents from Wallet where id = ?", Long.class, id);
		}

		@Override
		public void write(long id, long cents) {
			this.sql.update("update Wallet set cents = ? where id = ?", cents, id);
		}

	}

	private record Entities(EntityManager entities) implements Balances {

		@Override
		public long read(long id) {
			return this.entities.find(Wallet.class, id).cents;
		}

		@Override
		public void write(long id, long cents) {
			this.entities.find(Wallet.class, id).cents = cents;
		}

	}

}
