package io.distributedlock.transaction;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

import javax.sql.DataSource;

import io.agroal.api.AgroalDataSource;
import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.NeedsSpringBoot4;
import io.distributedlock.testsupport.OwnLog;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.hibernate.SharedSessionCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

/**
 * Tests locks in the JTA transactions of Narayana, with Hibernate on H2.
 */
@Tag("full")
@Tag("internals")
class JtaTests {

	private static final String WARNING = "protects no data that was read before it";

	private static final String SNAPSHOTS = "REPEATABLE READ";

	private static final String REFUSE = "distributed-lock.transaction.stale-reads=fail";

	/**
	 * Lets a call into a snapshot, so that the reload and the guard can be tested there.
	 */
	private static final String WARN = "distributed-lock.transaction.stale-reads=warn";

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final JtaTransactionManager manager = Narayana.manager();

	@Test
	void refusesTheLockIfTheCallerHasQueriedASnapshot() {
		run(SNAPSHOTS, (office) -> assertThatExceptionOfType(IllegalTransactionStateException.class)
			.isThrownBy(() -> inTransaction(() -> {
				office.sold();
				office.sell();
			}))
			.withMessageContaining("as of the first read"));
	}

	@Test
	@NeedsSpringBoot4("the shared StatelessSession of Spring Framework 7")
	void refusesThatLockAlsoAfterTheUseOfAStatelessSession() {
		run(SNAPSHOTS, (office) -> {
			SessionFactory sessions = office.entities().getEntityManagerFactory().unwrap(SessionFactory.class);
			assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> inTransaction(() -> {
				office.sold();
				SharedSessionCreator.createSharedStatelessSession(sessions).get(Show.class, 1);
				office.sell();
			})).withMessageContaining("as of the first read");
		});
	}

	@Test
	void warnsOnceIfTheCallerHasQueriedASnapshot() {
		run(SNAPSHOTS, (office) -> {
			inTransaction(() -> {
				assertThat(office.sold()).isZero();
				CompletableFuture.runAsync(office::sell).join();
				assertThat(office.soldUnderLock()).isZero();
			});
			assertThat(staleReads()).singleElement().asString().contains("as of the first read");
		}, WARN);
	}

	@Test
	void asksForTheIsolationOnceForEachFactory() {
		run(SNAPSHOTS, (office) -> {
			for (int expected : new int[] { 2, 1, 1 }) {
				office.pool().getMetrics().reset();
				assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> inTransaction(() -> {
					office.show();
					office.sell();
				})).withMessageContaining(WARNING);
				assertThat(office.pool().getMetrics().acquireCount()).isEqualTo(expected);
			}
		}, REFUSE);
	}

	@Test
	void writesUnderASnapshotAreCheckedAsWithoutJta() {
		run(SNAPSHOTS, (office) -> {
			// H2 itself refuses the guard's locking read of a row that has changed
			assertThatException().isThrownBy(() -> inTransaction(() -> {
				office.sold();
				CompletableFuture.runAsync(office::sell).join();
				office.sell();
			})).withStackTraceContaining("LostUpdateGuard");
			inTransaction(() -> {
				office.show();
				office.sell();
			});
			assertThat(office.sold()).isEqualTo(2);
		}, WARN);
	}

	@Test
	void entityIsReloadedWithoutAWarningWhereEachReadIsFresh() {
		run("READ COMMITTED", (office) -> {
			inTransaction(() -> {
				office.show();
				CompletableFuture.runAsync(office::sell).join();
				office.sell();
			});
			assertThat(office.sold()).isEqualTo(2);
			assertThat(staleReads()).isEmpty();
		}, REFUSE);
	}

	@Test
	void snapshotOfAnotherDatabaseDoesNotPreventTheReload() {
		run("READ COMMITTED", (office) -> besideSnapshots(office, (customers) -> {
			inTransaction(() -> {
				customers.sold();
				office.show();
				CompletableFuture.runAsync(office::sell).join();
				office.sell();
			});
			assertThat(office.sold()).isEqualTo(2);
		}), WARN);
	}

	@Test
	void snapshotThatJdbcReadsInAnotherDatabaseDoesNotPreventTheReload() {
		run("READ COMMITTED", (office) -> besideSnapshots(office, (customers) -> {
			inTransaction(() -> {
				new JdbcTemplate(customers.pool()).execute("select * from Show");
				office.show();
				CompletableFuture.runAsync(office::sell).join();
				office.sell();
			});
			assertThat(office.sold()).isEqualTo(2);
		}), WARN);
	}

	@Test
	void writesUnderASnapshotAreCheckedBesideADatabaseWithoutOne() {
		run("READ COMMITTED", (office) -> besideSnapshots(office, (customers) -> {
			assertThatException().isThrownBy(() -> inTransaction(() -> {
				office.show();
				customers.sold();
				CompletableFuture.runAsync(() -> inTransaction(customers::sell)).join();
				office.locks().execute(LockSpec.of("show"), (lease) -> customers.show().sold++);
			})).withStackTraceContaining("LostUpdateGuard");
			assertThat(customers.sold()).isOne();
		}), WARN);
	}

	@Test
	void writesAreCheckedUnderASnapshotThatAnotherUnitOnTheSameConnectionHasBegun() {
		run(SNAPSHOTS, (office) -> withUnit(new DelegatingDataSource(office.pool()), office.pool(), office,
				(reports) -> assertThatException().isThrownBy(() -> inTransaction(() -> {
					office.entities().getReference(Show.class, 2);
					reports.sold();
					CompletableFuture.runAsync(office::sell).join();
					office.sell();
				})).withStackTraceContaining("LostUpdateGuard")), WARN);
	}

	@Test
	void transactionThatHasRunNoQueryGetsNoConnection() {
		run(SNAPSHOTS, (office) -> {
			office.pool().getMetrics().reset();
			inTransaction(office::nothing);
			inTransaction(() -> {
				office.entities().getReference(Show.class, 1);
				office.entities().createQuery("from Show");
				office.nothing();
			});
			assertThat(office.pool().getMetrics().acquireCount()).isZero();
			assertThat(staleReads()).isEmpty();
		}, REFUSE);
	}

	@Test
	void requestThatHasReadBeforeItsTransactionGetsNoConnectionInIt() {
		run(SNAPSHOTS, (office) -> {
			EntityManagerFactory factory = office.entities().getEntityManagerFactory();
			try (EntityManager view = factory.createEntityManager()) {
				TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
				office.show();
				office.pool().getMetrics().reset();
				inTransaction(office::nothing);
				assertThat(office.pool().getMetrics().acquireCount()).isZero();
				assertThat(staleReads()).isEmpty();
				inTransaction(() -> {
					office.sold();
					office.nothing();
				});
				assertThat(staleReads()).hasSize(1);
			}
			finally {
				TransactionSynchronizationManager.unbindResource(factory);
			}
		}, WARN);
	}

	@Test
	void lockCanBeTakenInATransactionThatHasFailed() {
		run(SNAPSHOTS, (office) -> new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
			office.show();
			this.manager.rollback(this.manager.getTransaction(null));
			assertThat(office.locks().<String, RuntimeException>execute(LockSpec.of("log"), (lease) -> "done"))
				.isEqualTo("done");
			status.setRollbackOnly();
		}), WARN);
	}

	@Test
	void lockCanBeTakenAfterAJdbcTransactionWasSuspended() {
		TransactionTemplate own = new TransactionTemplate(this.manager);
		own.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		run("READ COMMITTED", (office) -> {
			inTransaction(() -> {
				new JdbcTemplate(office.pool()).execute("select 1");
				own.executeWithoutResult((status) -> office.nothing());
				office.sell();
			});
			assertThat(office.sold()).isOne();
		});
	}

	@Test
	void releaseOnceForAndCommitGuardFollowTheTransaction() {
		run("READ COMMITTED", (office) -> {
			inTransaction(() -> {
				office.sell();
				assertThat(isBusy(office)).isTrue();
			});
			assertThat(isBusy(office)).isFalse();

			new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
				office.sellOnce();
				status.setRollbackOnly();
			});
			inTransaction(office::sellOnce);
			assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(office::sellOnce);

			try (LockLease lease = office.locks()
				.acquire(LockSpec.of("short").withTtl(Duration.ofMillis(500)).withRenew(false))) {
				assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> inTransaction(() -> {
					office.sell();
					await().until(() -> !lease.isHeld());
				}));
			}
			assertThat(office.sold()).isEqualTo(2);
		});
	}

	@Test
	void fencedCallIsRefusedBecauseOfJta() {
		run("READ COMMITTED", (office) -> {
			assertThatIllegalStateException().isThrownBy(office::sellFenced)
				.withMessageContainingAll("Lock 'show' is fenced, but the fence does not support JTA", "fencing token")
				.withMessageNotContaining("transaction-managers");
			assertThat(office.sold()).isZero();
		});
	}

	private List<String> staleReads() {
		return this.log.warnings().stream().filter((warning) -> warning.contains(WARNING)).toList();
	}

	private static boolean isBusy(Office office) {
		return CompletableFuture.supplyAsync(() -> {
			Optional<LockLease> lease = office.locks().tryAcquire(LockSpec.of("show").withWaitTime(Duration.ZERO));
			lease.ifPresent(LockLease::release);
			return lease.isEmpty();
		}).join();
	}

	private void inTransaction(Runnable code) {
		new TransactionTemplate(this.manager).executeWithoutResult((status) -> code.run());
	}

	private void run(String isolation, Consumer<Office> scenario, String... properties) {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory")
			.withPropertyValues(properties)
			.withUserConfiguration(Transactions.class)
			.withBean(JtaTransactionManager.class, () -> this.manager)
			.withBean(AgroalDataSource.class, () -> pool(isolation))
			.withBean(Office.class)
			.run((context) -> {
				new JdbcTemplate(context.getBean(AgroalDataSource.class))
					.execute("insert into Show (id, sold) values (1, 0)");
				scenario.accept(context.getBean(Office.class));
			});
	}

	/**
	 * Run a scenario with a second database, whose transactions read from a snapshot.
	 */
	private void besideSnapshots(Office office, Consumer<Office> scenario) {
		try (AgroalDataSource pool = pool(SNAPSHOTS)) {
			withUnit(pool, pool, office, (other) -> {
				new JdbcTemplate(pool).execute("insert into Show (id, sold) values (1, 0)");
				scenario.accept(other);
			});
		}
	}

	/**
	 * Run a scenario with a second persistence unit. Its office has no proxy.
	 */
	private static void withUnit(DataSource source, AgroalDataSource pool, Office office, Consumer<Office> scenario) {
		LocalContainerEntityManagerFactoryBean unit = new Transactions().entityManagerFactory(pool);
		unit.setJtaDataSource(source);
		unit.getJpaPropertyMap().put("hibernate.hbm2ddl.auto", "update");
		unit.afterPropertiesSet();
		try {
			scenario.accept(new Office(unit.getObject(), pool, office.locks()));
		}
		finally {
			unit.destroy();
		}
	}

	private AgroalDataSource pool(String isolation) {
		return Narayana.pool("jdbc:h2:mem:%s;INIT=SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL %s"
			.formatted(UUID.randomUUID(), isolation), 4);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	static class Transactions {

		@Bean
		LocalContainerEntityManagerFactoryBean entityManagerFactory(AgroalDataSource pool) {
			LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
			factory.setJtaDataSource(pool);
			factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
			factory.setManagedTypes(PersistenceManagedTypes.of(Show.class.getName()));
			factory.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", "create-only"));
			return factory;
		}

	}

	@Entity(name = "Show")
	static class Show {

		@Id
		int id;

		int sold;

	}

	static class Office {

		private final EntityManager entities;

		private final AgroalDataSource pool;

		private final LockOperations locks;

		Office(EntityManagerFactory factory, AgroalDataSource pool, LockOperations locks) {
			this.entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
			this.pool = pool;
			this.locks = locks;
		}

		EntityManager entities() {
			return this.entities;
		}

		AgroalDataSource pool() {
			return this.pool;
		}

		LockOperations locks() {
			return this.locks;
		}

		Show show() {
			return Objects.requireNonNull(this.entities.find(Show.class, 1));
		}

		int sold() {
			return this.entities.createQuery("select sold from Show", Integer.class).getSingleResult();
		}

		@DistributedLock(name = "show")
		int soldUnderLock() {
			return this.entities.createQuery("select sold from Show", Integer.class).getSingleResult();
		}

		@DistributedLock(name = "show")
		@Transactional
		void sell() {
			show().sold++;
		}

		@DistributedLock(name = "show", onceFor = "1h")
		@Transactional
		void sellOnce() {
			show().sold++;
		}

		@DistributedLock(name = "show", fenced = true)
		@Transactional
		void sellFenced() {
			show().sold++;
		}

		@DistributedLock(name = "other")
		void nothing() {
		}

	}

}
