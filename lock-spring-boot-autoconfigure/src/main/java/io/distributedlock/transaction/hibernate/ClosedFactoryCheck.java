package io.distributedlock.transaction.hibernate;

import io.distributedlock.InternalApi;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.hibernate.SessionFactory;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.transaction.jta.platform.spi.JtaPlatform;
import org.hibernate.resource.transaction.spi.TransactionCoordinator;
import org.jspecify.annotations.Nullable;

import org.springframework.orm.jpa.EntityManagerProxy;

/**
 * Notices that the coming commit skips the flush of a session, because its factory is
 * closed. It checks at once, and again after the flush, because the factory can close in
 * between. Other providers still flush, so they are left alone.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ClosedFactoryCheck {

	private ClosedFactoryCheck() {
	}

	/**
	 * Check an entity manager whose transaction is about to be committed.
	 * @param entityManager an open or closed entity manager of any provider
	 * @param factory the key under which Spring has bound it to the thread
	 * @param jta whether the transaction is one of JTA
	 * @param refusal prevents the commit by throwing an exception
	 */
	public static void run(EntityManager entityManager, Object factory, boolean jta, Runnable refusal) {
		SessionImplementor session = sessionOf(entityManager);
		if (session == null) {
			if (isClosedFactoryOfHibernate(factory)) {
				refusal.run();
			}
			return;
		}
		TransactionCoordinator coordinator = session.getTransactionCoordinator();
		if (jta && !(coordinator.getTransactionCoordinatorBuilder().isJta() && coordinator.isJoined())) {
			// The commit would not flush this session in any case
			return;
		}
		Runnable check = () -> {
			if (session.getFactory().isClosed()) {
				refusal.run();
			}
		};
		check.run();
		if (!jta) {
			coordinator.addObserver(new LastStepOfCommit(coordinator, check));
			return;
		}
		JtaPlatform platform = session.getFactory().getServiceRegistry().requireService(JtaPlatform.class);
		// A transaction that is marked for rollback accepts no synchronization
		if (platform.canRegisterSynchronization()) {
			platform.registerSynchronization(new LastStepOfJtaCommit(check));
		}
	}

	/**
	 * Return the session of an entity manager, or null if it has another provider, is a
	 * mock, or is a closed wrapper, which refuses to be unwrapped.
	 */
	private static @Nullable SessionImplementor sessionOf(EntityManager entityManager) {
		Object target = (entityManager instanceof EntityManagerProxy proxy) ? proxy.getTargetEntityManager()
				: entityManager;
		if (!(target instanceof SessionImplementor) && entityManager.isOpen()) {
			target = entityManager.getDelegate();
		}
		return (target instanceof SessionImplementor session && session.getFactory() != null
				&& session.getTransactionCoordinator() != null) ? session : null;
	}

	private static boolean isClosedFactoryOfHibernate(Object key) {
		try {
			Object target = (key instanceof EntityManagerFactory factory && !factory.isOpen())
					? factory.unwrap(SessionFactory.class) : null;
			return target instanceof SessionFactory sessions && sessions.isClosed();
		}
		catch (RuntimeException _) {
			// Other providers refuse that type, each with its own exception
			return false;
		}
	}

}
