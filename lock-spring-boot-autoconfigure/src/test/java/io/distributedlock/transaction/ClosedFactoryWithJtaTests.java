package io.distributedlock.transaction;

import io.agroal.api.AgroalDataSource;
import jakarta.persistence.EntityManagerFactory;
import jakarta.transaction.Synchronization;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;

/**
 * Tests {@link ClosedFactoryGuard} with the JTA transactions of Narayana.
 */
class ClosedFactoryWithJtaTests extends AbstractClosedFactoryTests {

	@AutoClose
	private final AgroalDataSource pool = Narayana.pool(this.url, WORKERS);

	@Override
	EntityManagerFactory createFactory() {
		return jpaFactory(this.pool, true);
	}

	@Override
	AbstractPlatformTransactionManager createManager(EntityManagerFactory factory) {
		return Narayana.manager();
	}

	@Test
	void factoryThatAnEarlierSynchronizationOfJtaClosesIsNoticed() {
		Synchronization closing = mock();
		willAnswer((call) -> {
			this.factory.close();
			return null;
		}).given(closing).beforeCompletion();
		assertRolledBack(() -> this.till.locked(1, () -> {
			assertThatNoException().isThrownBy(
					() -> Narayana.manager().getTransactionManager().getTransaction().registerSynchronization(closing));
			pay(NOTHING);
		}));
	}

	@Test
	void viewThatHasNotJoinedTheTransactionMayHaveAClosedFactory() {
		EntityManagerFactory other = createFactory();
		inView(other, () -> this.till.locked(1, () -> pay(other::close)));
		assertStored(AMOUNT);
	}

	@Test
	void transactionThatIsMarkedForRollbackFailsAsWithoutTheGuard() {
		assertThatExceptionOfType(UnexpectedRollbackException.class).isThrownBy(
				() -> this.till.locked(1, () -> pay(() -> this.manager.rollback(this.manager.getTransaction(null)))));
		assertStored();
	}

}
