package io.distributedlock.transaction.hibernate;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.NeedsSpringBoot4;
import io.distributedlock.transaction.PlainTransactions;
import io.distributedlock.transaction.hibernate.Baskets.Item;
import org.hibernate.SessionFactory;
import org.hibernate.StatelessSession;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.hibernate.HibernateTransactionManager;
import org.springframework.orm.jpa.hibernate.SharedSessionCreator;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the guards beside a shared stateless session. Its first use makes Spring replace
 * the thread's holder of the entity manager with that of Hibernate's own transaction
 * manager.
 */
@Tag("internals")
@NeedsSpringBoot4("the shared StatelessSession of Spring Framework 7")
class StatelessSessionTests extends AbstractJpaTests {

	private final SessionFactory sessions = (SessionFactory) FACTORY;

	private final StatelessSession stateless = SharedSessionCreator.createSharedStatelessSession(this.sessions);

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void lockInASnapshotIsRefused(boolean managerOfHibernate) {
		chooseManager(managerOfHibernate);
		this.locks.setTransactionHooks(PlainTransactions.refusingStaleReads());
		this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		assertThatExceptionOfType(IllegalTransactionStateException.class).isThrownBy(() -> inTransaction(() -> {
			readStatelessly();
			inLock(() -> query().stock--);
		})).withMessageContaining("as of the first read");
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void queryReloadsAStaleEntity(boolean managerOfHibernate) {
		chooseManager(managerOfHibernate);
		inTransaction(() -> {
			query();
			readStatelessly();
			commit("update Item set stock = 50");
			inLock(() -> assertThat(query().stock--).isEqualTo(50));
			readStatelessly();
		});
		assertThat(column("select stock from Item")).containsExactly("49");
	}

	@Test
	void lockIsNotRefusedWhereEachReadIsFresh() {
		this.locks.setTransactionHooks(PlainTransactions.refusingStaleReads());
		inTransaction(() -> {
			readStatelessly();
			commit("update Item set stock = 50");
			inLock(() -> query().stock--);
		});
		assertThat(column("select stock from Item")).containsExactly("49");
	}

	@Test
	void transactionKeepsTheLockOfAListenerOfAnotherManagerThatHasUsedTheSession() {
		JdbcTransactionManager archive = new JdbcTransactionManager(new DelegatingDataSource(POOL));
		JpaTransactionManager shop = new JpaTransactionManager(FACTORY);
		this.transaction.setTransactionManager(shop);
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory")
			.withBean("shop", JpaTransactionManager.class, () -> shop)
			.withBean("archive", JdbcTransactionManager.class, () -> archive)
			.withUserConfiguration(ShopStock.class)
			.run((context) -> inTransaction(() -> {
				afterCompletion(archive, () -> {
					inTransaction(this::readStatelessly);
					context.getBean(ShopStock.class)
						.change(() -> this.entities.createQuery("update Item set stock = 99").executeUpdate());
				});
				assertThat(context.getBean(LockOperations.class).inspect(LockSpec.of("stock")).held()).isTrue();
			}));
		assertThat(column("select stock from Item")).containsExactly("99");
	}

	private static void afterCompletion(JdbcTransactionManager manager, Runnable listener) {
		new TransactionTemplate(manager).executeWithoutResult(
				(_) -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

					@Override
					public void afterCompletion(int status) {
						listener.run();
					}

				}));
	}

	private void chooseManager(boolean ofHibernate) {
		if (ofHibernate) {
			this.transaction.setTransactionManager(new HibernateTransactionManager(this.sessions));
		}
	}

	private void readStatelessly() {
		assertThat(this.stateless.get(Item.class, 1L)).isNotNull();
	}

	private Item query() {
		return this.entities.createQuery("from Item", Item.class).getSingleResult();
	}

}
