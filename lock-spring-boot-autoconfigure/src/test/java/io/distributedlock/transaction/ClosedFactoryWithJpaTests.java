package io.distributedlock.transaction;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.hibernate.Session;
import org.hibernate.Transaction;
import org.hibernate.engine.spi.SessionImplementor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.mock;

/**
 * Tests {@link ClosedFactoryGuard} with a {@link JpaTransactionManager}, and with the
 * managers beside it.
 */
class ClosedFactoryWithJpaTests extends AbstractClosedFactoryTests {

	@Override
	EntityManagerFactory createFactory() {
		return jpaFactory(this.source, false);
	}

	@Override
	AbstractPlatformTransactionManager createManager(EntityManagerFactory factory) {
		return new JpaTransactionManager(factory);
	}

	@Test
	void logHasTheCauseIfSpringReplacesTheExceptionUnderOpenInView() {
		inView(() -> {
			// This entity makes the library watch the session
			inTransaction(() -> pay(NOTHING));
			assertThatIllegalStateException().isThrownBy(() -> this.till.locked(1, () -> pay(this.factory::close)));
		});
		assertStored(AMOUNT);
		assertThat(refusals()).singleElement().asString().contains("under lock 'bill::1'");
		assertThat(this.locks.inspect(LockSpec.of("bill", 1)).held()).isFalse();
	}

	@Test
	void innerTransactionIsRolledBackWhileTheOuterOneKeepsALock() {
		TransactionTemplate inner = new TransactionTemplate(this.manager);
		inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		assertRolledBack(() -> inTransaction(() -> {
			this.till.locked(1, NOTHING);
			inner.executeWithoutResult((status) -> pay(this.factory::close));
		}));
	}

	@Test
	void sessionThatTheApplicationHasClosedIsStillFlushed() {
		this.till.locked(1, () -> pay(() -> this.entities.unwrap(Session.class).close()));
		assertStored(AMOUNT);
	}

	@Test
	void managerForJdbcCommitsBesideASessionWithAClosedFactory() {
		TransactionTemplate jdbc = guarded(new DataSourceTransactionManager(this.source));
		try (LockLease lease = this.locks.acquire(LockSpec.of("bill"))) {
			inView(() -> jdbc.executeWithoutResult((status) -> {
				new JdbcTemplate(this.source).update("insert into Bill (paid) values (?)", AMOUNT);
				this.factory.close();
			}));
		}
		assertStored(AMOUNT);
	}

	/**
	 * A mock says that it is not open, as the closed factory of any provider does.
	 */
	@ParameterizedTest
	@ValueSource(classes = { EntityManager.class, Session.class, SessionImplementor.class })
	void otherProvidersAndMocksCommit(Class<? extends EntityManager> type) {
		EntityManagerFactory other = mock();
		EntityManager entityManager = mock(type);
		given(other.createEntityManager()).willReturn(entityManager);
		given(entityManager.getTransaction()).willReturn(mock(Transaction.class));
		try (LockLease lease = this.locks.acquire(LockSpec.of("bill"))) {
			guarded(new JpaTransactionManager(other)).executeWithoutResult((status) -> NOTHING.run());
		}
		then(entityManager.getTransaction()).should().commit();
	}

	private TransactionTemplate guarded(AbstractPlatformTransactionManager other) {
		this.context.getBean(TransactionPostProcessor.class).postProcessBeforeInitialization(other, "other");
		return new TransactionTemplate(other);
	}

	private void inView(Runnable request) {
		TransactionSynchronizationManager.bindResource(this.factory,
				new EntityManagerHolder(this.factory.createEntityManager()));
		try {
			request.run();
		}
		finally {
			TransactionSynchronizationManager.unbindResource(this.factory);
		}
	}

}
