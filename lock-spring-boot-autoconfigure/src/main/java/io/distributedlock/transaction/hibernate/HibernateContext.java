package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.util.Arrays;
import java.util.List;

import io.distributedlock.InternalApi;
import jakarta.persistence.EntityManager;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.resource.jdbc.spi.LogicalConnectionImplementor;
import org.jspecify.annotations.Nullable;

/**
 * A persistence context of Hibernate, as the other packages see it.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class HibernateContext {

	private static final String LOCKED_FIRST = HibernateContext.class.getName() + ".lockedFirst";

	private final SessionImplementor session;

	private HibernateContext(SessionImplementor session) {
		this.session = session;
	}

	/**
	 * Return the context of an entity manager.
	 * @param entityManager an open entity manager
	 * @return its context, or null if it has another provider
	 */
	public static @Nullable HibernateContext of(EntityManager entityManager) {
		return (entityManager.getDelegate() instanceof SessionImplementor session) ? new HibernateContext(session)
				: null;
	}

	/**
	 * Begin to watch the code of a call that has got its locks, and refresh the entities
	 * that the call names.
	 * @param call the call
	 * @param routed whether the data source chooses a database for each connection
	 * @return what to run when the locked code has ended, or null if there is nothing to
	 * watch
	 */
	public @Nullable Runnable beginLockedCode(LockedCall call, boolean routed) {
		if (this.session.getPersistenceContextInternal().getNumberOfManagedEntities() == 0 && !call.hasSnapshot()) {
			// Whatever the locked code reads is newer than the lock
			return null;
		}
		return SessionEvents.track(this.session).begin(call, routed);
	}

	/**
	 * Return the connection that the context holds at the moment.
	 * @return the connection, or null if it holds none
	 */
	public @Nullable Connection connection() {
		LogicalConnectionImplementor connection = this.session.getJdbcCoordinator().getLogicalConnection();
		return connection.isPhysicallyConnected() ? connection.getPhysicalConnection() : null;
	}

	/**
	 * Let a context that waited for its first lock without a connection wait for the next
	 * one without it, too. Otherwise requests that wait for their second lock drain the
	 * pool, while a holder of its first lock waits for a connection.
	 */
	public void returnConnectionOfEarlierLock() {
		LogicalConnectionImplementor connection = this.session.getJdbcCoordinator().getLogicalConnection();
		if (!connection.isPhysicallyConnected()) {
			this.session.setProperty(LOCKED_FIRST, true);
		}
		else if (this.session.getProperties().containsKey(LOCKED_FIRST) && isIdle()) {
			returnConnection();
		}
	}

	/**
	 * Return whether the context takes part in a transaction.
	 * @return whether one is in progress
	 */
	public boolean isInTransaction() {
		return this.session.isTransactionInProgress();
	}

	/**
	 * Return whether the context can do without its connection.
	 * @return whether neither a transaction nor an open result needs it
	 */
	public boolean isIdle() {
		return !isInTransaction() && !this.session.getJdbcCoordinator()
			.getLogicalConnection()
			.getResourceRegistry()
			.hasRegisteredResources();
	}

	/**
	 * Return the connection to its pool. The context takes another one when it needs one.
	 */
	public void returnConnection() {
		this.session.getJdbcCoordinator().getLogicalConnection().manualDisconnect();
	}

	/**
	 * Return the types of the entities that have data from a row.
	 * @return their names
	 */
	public List<String> entityTypes() {
		return Arrays.stream(this.session.getPersistenceContextInternal().reentrantSafeEntityEntries())
			.filter((each) -> LoadedEntity.hasRow(this.session, each.getKey(), each.getValue()))
			.map((each) -> each.getValue().getEntityName())
			.distinct()
			.toList();
	}

}
