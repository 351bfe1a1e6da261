package io.distributedlock.transaction;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceException;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.Transaction;
import org.hibernate.engine.spi.SessionImplementor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.AdditionalAnswers;
import org.mockito.Answers;
import org.mockito.MockMakers;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.withSettings;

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
		inView(this.factory, () -> {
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
			inView(this.factory, () -> jdbc.executeWithoutResult((status) -> {
				new JdbcTemplate(this.source).update("insert into Bill (paid) values (?)", AMOUNT);
				this.factory.close();
			}));
		}
		assertStored(AMOUNT);
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void wrapperThatHidesTheSessionIsRolledBack(boolean closesJustBeforeTheFlush) {
		EntityManagerFactory wrapper = mock(EntityManagerFactory.class, AdditionalAnswers.delegatesTo(this.factory));
		willAnswer(
				(call) -> mock(EntityManager.class, AdditionalAnswers.delegatesTo(this.factory.createEntityManager())))
			.given(wrapper)
			.createEntityManager();
		this.entities = SharedEntityManagerCreator.createSharedEntityManager(wrapper);
		JpaTransactionManager other = new JpaTransactionManager(wrapper);
		TransactionTemplate transaction = guarded(other);
		closeFactoryJustBeforeTheFlushOf(other);
		assertRolledBack(() -> {
			try (LockLease lease = this.locks.acquire(LockSpec.of("bill"))) {
				transaction
					.executeWithoutResult((status) -> pay(closesJustBeforeTheFlush ? NOTHING : this.factory::close));
			}
		});
	}

	@Test
	void closedFactoryOfAnotherProviderIsLeftAlone() {
		EntityManagerFactory other = mock(Answers.RETURNS_DEEP_STUBS);
		willThrow(new PersistenceException("Unknown type")).given(other).unwrap(SessionFactory.class);
		try (LockLease lease = this.locks.acquire(LockSpec.of("bill"))) {
			guarded(new JpaTransactionManager(other)).executeWithoutResult((status) -> NOTHING.run());
		}
		then(other.createEntityManager().getTransaction()).should().commit();
	}

	/**
	 * A mock says that it is not open, as a closed factory does.
	 */
	@ParameterizedTest
	@ValueSource(classes = { EntityManager.class, Session.class, SessionImplementor.class })
	void mocksCommit(Class<? extends EntityManager> type) {
		EntityManagerFactory other = mock();
		// The default mock maker fails on the annotations of Hibernate 6.6
		EntityManager entityManager = mock(type, withSettings().mockMaker(MockMakers.PROXY));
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

}
