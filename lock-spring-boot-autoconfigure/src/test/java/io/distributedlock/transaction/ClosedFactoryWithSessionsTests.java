package io.distributedlock.transaction;

import io.distributedlock.testsupport.NeedsSpringBoot4;
import jakarta.persistence.EntityManagerFactory;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.hibernate.SessionFactory;

import org.springframework.orm.jpa.hibernate.HibernateTransactionManager;
import org.springframework.orm.jpa.hibernate.LocalSessionFactoryBuilder;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests {@link ClosedFactoryGuard} with a {@link HibernateTransactionManager}. That
 * manager fails to clean up a closed session, after a commit as after a rollback, so only
 * the log and the rows show what has happened.
 */
@NeedsSpringBoot4("the package for Hibernate of Spring Framework 7")
class ClosedFactoryWithSessionsTests extends AbstractClosedFactoryTests {

	@Override
	EntityManagerFactory createFactory() {
		return new LocalSessionFactoryBuilder(this.source).addAnnotatedClasses(Bill.class).buildSessionFactory();
	}

	@Override
	AbstractPlatformTransactionManager createManager(EntityManagerFactory factory) {
		return new HibernateTransactionManager((SessionFactory) factory);
	}

	@Override
	void assertFailureOfRollback(Throwable failure) {
		assertThat(failure).hasMessageContaining("is closed");
	}

	@Override
	void assertEndsAsWithoutTheGuard(ThrowingCallable call) {
		super.assertEndsAsWithoutTheGuard(() -> catchThrowable(call));
	}

}
