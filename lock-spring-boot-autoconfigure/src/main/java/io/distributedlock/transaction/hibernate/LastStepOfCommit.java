package io.distributedlock.transaction.hibernate;

import org.hibernate.HibernateException;
import org.hibernate.resource.transaction.spi.TransactionCoordinator;
import org.hibernate.resource.transaction.spi.TransactionObserver;

/**
 * Runs an action once, between the flush of Hibernate's commit and the commit of the
 * connection. Spring has no such callback, and an extra flush would write some entities
 * twice.
 */
final class LastStepOfCommit implements TransactionObserver {

	private final TransactionCoordinator coordinator;

	private final Runnable action;

	/**
	 * Create the step.
	 * @param coordinator the coordinator that has this observer
	 * @param action the action, which prevents the commit by throwing an exception
	 */
	LastStepOfCommit(TransactionCoordinator coordinator, Runnable action) {
		this.coordinator = coordinator;
		this.action = action;
	}

	@Override
	public void afterBegin() {
		// This observer is left over from an earlier transaction, whose rollback failed
		// without reporting its end
		this.coordinator.removeObserver(this);
	}

	@Override
	public void beforeCompletion() {
		try {
			this.action.run();
		}
		catch (RuntimeException ex) {
			// Spring takes the outcome of the commit to be unknown unless the exception
			// is one of Hibernate's
			throw new HibernateException(ex.getMessage(), ex);
		}
	}

	@Override
	public void afterCompletion(boolean successful, boolean delayed) {
		this.coordinator.removeObserver(this);
	}

}
