package io.distributedlock.application.settings;

import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.distributedlock.DistributedLock;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;

/**
 * A correct shop that sells the seats of a hall. Properties below {@code shop} choose the
 * settings that need code.
 */
@EnableAutoConfiguration
@Import({ Shop.Checkout.class, Shop.Seats.class, Shop.Receipts.class, Shop.Mailer.class, Shop.Regions.class,
		Shop.SecondManager.class })
class Shop {

	/**
	 * The database to which the router connects the current thread.
	 */
	static final ThreadLocal<String> REGION = new ThreadLocal<>();

	@Bean
	PersistenceManagedTypes entities() {
		return PersistenceManagedTypes.of(Hall.class.getName());
	}

	@Entity(name = "hall")
	static class Hall {

		@Id
		long id;

		int free;

	}

	record Sold(String region) {
	}

	static class Checkout {

		@Autowired
		private Seats seats;

		@Autowired
		private JdbcTemplate sql;

		@Autowired
		private ApplicationEventPublisher events;

		/**
		 * Sell a seat, if one is left.
		 * @param readsFirst whether to read before the lock, which needs READ COMMITTED
		 */
		@Transactional
		boolean buy(String region, boolean readsFirst) {
			if (readsFirst) {
				this.sql.queryForList("select free from hall");
			}
			if (!this.seats.take(region)) {
				return false;
			}
			this.sql.update("insert into ticket values (1)");
			this.seats.announce(region);
			this.events.publishEvent(new Sold(region));
			return true;
		}

	}

	static class Seats {

		@PersistenceContext
		private EntityManager entities;

		@DistributedLock(name = "hall", key = "#region")
		@Transactional
		boolean take(String region) {
			REGION.set(region);
			Hall hall = this.entities.find(Hall.class, 1L);
			if (hall.free == 0) {
				return false;
			}
			hall.free--;
			return true;
		}

		@DistributedLock(name = "display", key = "#region")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		void announce(String region) {
		}

	}

	static class Receipts {

		@Autowired
		private JdbcTemplate sql;

		@Autowired
		private Mailer mailer;

		@TransactionalEventListener
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void on(Sold event) {
			this.sql.queryForList("select hall from ticket");
			this.mailer.send(event.region());
		}

	}

	static class Mailer {

		private final AtomicInteger sent = new AtomicInteger();

		@DistributedLock(name = "mailbox", key = "#region")
		void send(String region) {
			this.sent.incrementAndGet();
		}

		int sent() {
			return this.sent.get();
		}

	}

	/**
	 * Routes to two databases. That in the west has READ COMMITTED.
	 */
	@ConditionalOnProperty("shop.router")
	static class Regions {

		@Bean(defaultCandidate = false)
		HikariDataSource east(Environment settings) {
			return pool(settings, "spring.datasource.url");
		}

		@Bean(defaultCandidate = false)
		HikariDataSource west(Environment settings) {
			HikariDataSource pool = pool(settings, "shop.west-url");
			pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
			return pool;
		}

		private static HikariDataSource pool(Environment settings, String url) {
			HikariDataSource pool = new HikariDataSource();
			pool.setJdbcUrl(settings.getProperty(url));
			pool.setAutoCommit(settings.getProperty("spring.datasource.hikari.auto-commit", Boolean.class, true));
			return pool;
		}

		@Bean
		DataSource router(@Qualifier("east") DataSource east, @Qualifier("west") DataSource west,
				@Value("${shop.router}") String kind) {
			AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

				@Override
				protected Object determineCurrentLookupKey() {
					return REGION.get();
				}

			};
			router.setTargetDataSources(Map.of("west", west));
			router.setDefaultTargetDataSource(east);
			router.afterPropertiesSet();
			return kind.equals("lazy") ? new LazyConnectionDataSourceProxy(router) : router;
		}

	}

	@ConditionalOnProperty("shop.second-manager")
	static class SecondManager {

		@Bean
		@Primary
		JpaTransactionManager transactionManager(EntityManagerFactory factory) {
			return new JpaTransactionManager(factory);
		}

		@Bean
		JdbcTransactionManager reports(@Value("${shop.west-url}") String url) {
			return new JdbcTransactionManager(new DriverManagerDataSource(url));
		}

	}

}
