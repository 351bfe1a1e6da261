package io.distributedlock.transaction.hibernate;

import jakarta.transaction.Synchronization;

/**
 * Runs an action before JTA commits. It follows Hibernate's flush if JTA calls its
 * synchronizations in the order of their registration. A {@link LastStepOfCommit} would
 * not do, because under JTA, Hibernate calls no observer once its factory is closed.
 */
final class LastStepOfJtaCommit implements Synchronization {

	private final Runnable action;

	/**
	 * Create the step.
	 * @param action the action, which prevents the commit by throwing an exception
	 */
	LastStepOfJtaCommit(Runnable action) {
		this.action = action;
	}

	@Override
	public void beforeCompletion() {
		this.action.run();
	}

	@Override
	public void afterCompletion(int status) {
	}

}
