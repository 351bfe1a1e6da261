package io.distributedlock.transaction.hibernate;

import jakarta.transaction.Synchronization;

/**
 * Runs an action before JTA commits. It follows Hibernate's flush if JTA calls its
 * synchronizations in the order of their registration. A {@link LastStepOfCommit} would
 * not do, because under JTA, Hibernate calls no observer once its factory is closed.
 *
 * @param action the action, which prevents the commit by throwing an exception
 */
record LastStepOfJtaCommit(Runnable action) implements Synchronization {

	@Override
	public void beforeCompletion() {
		this.action.run();
	}

	@Override
	public void afterCompletion(int status) {
	}

}
