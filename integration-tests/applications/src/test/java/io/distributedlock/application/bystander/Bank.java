package io.distributedlock.application.bystander;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An application with the entities of {@link Books} and with locks, whose SQL is
 * recorded.
 */
final class Bank implements AutoCloseable {

	final List<String> trace = Collections.synchronizedList(new ArrayList<>());

	/**
	 * Is not recorded, and takes part in no transaction of the application.
	 */
	final JdbcTemplate database;

	final EntityManager entities;

	final LockOperations locks;

	final Counter counter;

	private final HikariDataSource pool = new HikariDataSource();

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final EntityManagerFactory factory;

	private final JpaTransactionManager transactions;

	Bank(String url) {
		this.pool.setJdbcUrl(url);
		this.database = new JdbcTemplate(this.pool);
		LocalContainerEntityManagerFactoryBean jpa = new LocalContainerEntityManagerFactoryBean();
		jpa.setDataSource(new RecordingDataSource(new LaggingReplica(this.pool), this.trace::add));
		jpa.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		jpa.setManagedTypes(PersistenceManagedTypes
			.of(Stream.of(Books.class.getDeclaredClasses()).map(Class::getName).toArray(String[]::new)));
		jpa.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", "create-only"));
		jpa.afterPropertiesSet();
		this.database.batchUpdate("drop table report", "drop table loan_total",
				"create view loan_total as select id, count(*) as notes from loan_note group by id",
				"create view ticket_replica as select id, 0 as sold from ticket");
		this.factory = jpa.getObject();
		this.entities = SharedEntityManagerCreator.createSharedEntityManager(this.factory);
		this.transactions = new JpaTransactionManager(this.factory);
		// By default, a lock in a snapshot is refused, which would leave the reload and
		// the guard untested there
		TestPropertyValues
			.of("distributed-lock.store=memory", "distributed-lock.wait-time=60s",
					"distributed-lock.transaction.stale-reads=warn")
			.applyTo(this.context);
		this.context.registerBean(JpaTransactionManager.class, () -> this.transactions);
		this.context.register(Counter.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.locks = this.context.getBean(LockOperations.class);
		this.counter = this.context.getBean(Counter.class);
	}

	void fillTables() {
		this.database.batchUpdate("delete from line", "delete from bill", "delete from invoice", "delete from savings",
				"delete from account", "delete from booking_stops", "delete from booking", "delete from fee",
				"delete from fine", "delete from customer_visits", "delete from customer",
				"insert into customer (id, house) values (1, 1), (2, 2)",
				"insert into customer_visits (customer_id, visits) values (1, 1), (2, 2)",
				"insert into account (id, balance, customer_id) values (1, 0, 1), (2, 0, 2)",
				"insert into savings (id, rate) values (2, 1)",
				"insert into bill (id, version, approvals, discount, total) values (1, 0, 0, 0, 30), (2, 0, 0, 0, 30)",
				"insert into line (id, price, bill_id) values (1, 10, 1), (2, 20, 1), (3, 10, 2), (4, 20, 2)");
		this.trace.clear();
	}

	List<String> rows() {
		return rows("account", "customer", "customer_visits", "bill", "line");
	}

	List<String> rows(String... tables) {
		return Stream.of(tables)
			.flatMap((table) -> this.database.queryForList("select * from " + table)
				.stream()
				.map((row) -> table + row)
				.sorted())
			.toList();
	}

	void inTransaction(int isolation, Runnable code) {
		TransactionTemplate transaction = new TransactionTemplate(this.transactions);
		transaction.setIsolationLevel(isolation);
		transaction.executeWithoutResult((status) -> code.run());
	}

	/**
	 * Do what open-in-view does around a request.
	 */
	void inRequest(Runnable code) {
		try (EntityManager entityManager = this.factory.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(this.factory, new EntityManagerHolder(entityManager));
			code.run();
		}
		finally {
			TransactionSynchronizationManager.unbindResource(this.factory);
		}
	}

	@Override
	public void close() {
		this.context.close();
		this.factory.close();
		this.pool.close();
	}

	static class Counter {

		@DistributedLock(name = "counter", key = "#key")
		void serve(long key, Object subject, Runnable code) {
			code.run();
		}

	}

}
