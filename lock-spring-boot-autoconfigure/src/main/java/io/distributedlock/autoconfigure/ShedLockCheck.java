package io.distributedlock.autoconfigure;

import java.time.Duration;

import io.distributedlock.LockException;
import io.distributedlock.engine.LockAttempt;
import io.distributedlock.engine.LockListener;
import io.distributedlock.job.JobRegistry;
import io.distributedlock.shedlock.DistributedLockProvider;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.ListableBeanFactory;

/**
 * Notices a job of ShedLock that is skipped because of another application. ShedLock's
 * own provider keeps applications apart by its environment, which ours does not have.
 */
final class ShedLockCheck implements LockListener, AopInfrastructureBean {

	private final ListableBeanFactory beans;

	private final JobRegistry jobs;

	/**
	 * Create an instance.
	 * @param beans has the lock provider, if the application uses it
	 * @param jobs warns of the other application
	 */
	ShedLockCheck(ListableBeanFactory beans, JobRegistry jobs) {
		this.beans = beans;
		this.jobs = jobs;
	}

	@Override
	public boolean isActive() {
		return this.beans.getBeanNamesForType(DistributedLockProvider.class, false, false).length > 0;
	}

	@Override
	public void notAcquired(LockAttempt attempt, @Nullable LockException failure, Duration waited) {
		if (attempt.name().equals("shedlock")) {
			this.jobs.checkApplication(attempt.key(), attempt.describeHolder());
		}
	}

}
