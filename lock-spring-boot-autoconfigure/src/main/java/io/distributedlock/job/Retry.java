package io.distributedlock.job;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockException;
import io.distributedlock.internal.CompletionThreads;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.job.JobRun.Chance;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Tries a due time again that a firing could not claim because the store failed.
 * <p>
 * The record is read in the background until the store answers, so no thread of the
 * scheduler waits. If the due time is still unclaimed, the scheduler executes the whole
 * task again. Calling only the job's method would lose what the task sets up for it, such
 * as the current tenant, and would leave out the rest of a loop.
 */
final class Retry {

	private static final Log logger = LogFactory.getLog(Retry.class);

	private static final long FIRST_PAUSE = TimeUnit.MILLISECONDS.toNanos(100);

	private static final long LONGEST_PAUSE = TimeUnit.SECONDS.toNanos(5);

	/**
	 * Asking a scheduler waits while a trigger of the application computes. Neither the
	 * timer nor a thread of the store may do that.
	 */
	private static final Executor CHECKS = CompletionThreads.create();

	private final Jobs jobs;

	private final PlannedTask task;

	private final long failedAt;

	private final long gracePeriod;

	private Firing firing;

	/**
	 * The first run that was refused since the last execution began, or null if no check
	 * is planned.
	 */
	private @Nullable JobRun refused;

	private boolean severalKeys;

	private long pause = FIRST_PAUSE;

	private volatile boolean executing;

	Retry(Jobs jobs, PlannedTask task, Firing firing, Duration gracePeriod) {
		this.jobs = jobs;
		this.task = task;
		this.firing = firing;
		this.failedAt = jobs.nanoTime();
		this.gracePeriod = TimeUnit.NANOSECONDS.convert(gracePeriod);
	}

	synchronized void add(JobRun run) {
		if (this.refused == null) {
			this.refused = run;
			checkLater(run);
		}
		else if (!this.refused.key().equals(run.key())) {
			this.severalKeys = true;
		}
	}

	private synchronized void checkLater(JobRun run) {
		LockTimer.SHARED.schedule(() -> CHECKS.execute(() -> check(run)), this.pause);
		this.pause = Math.min(2 * this.pause, LONGEST_PAUSE);
	}

	@SuppressWarnings("FutureReturnValueIgnored")
	private void check(JobRun run) {
		if (givesUp(run)) {
			return;
		}
		if (this.executing || this.task.isExecuting()) {
			checkLater(run);
			return;
		}
		run.chance().thenAcceptAsync((chance) -> decide(run, chance), CHECKS);
	}

	@SuppressWarnings("FutureReturnValueIgnored")
	private void decide(JobRun run, Chance chance) {
		Firing next;
		synchronized (this) {
			if (chance == Chance.STORE_FAILS || (chance == Chance.BUSY && !this.severalKeys)) {
				checkLater(run);
				return;
			}
			this.refused = null;
			if (chance == Chance.CLAIMED && !this.severalKeys) {
				return;
			}
			this.severalKeys = false;
			this.executing = true;
			this.firing = this.firing.nextRound();
			next = this.firing;
		}
		try {
			this.task.scheduler()
				.schedule(this.task.code().replacedBy(() -> execute(run, next)),
						Objects.requireNonNull(next.dueTime()));
		}
		catch (RuntimeException ex) {
			logger.debug("The scheduler has refused another attempt of a job, as it does when it stops", ex);
		}
	}

	private void execute(JobRun run, Firing next) {
		try {
			// The scheduler may have been busy meanwhile
			if (!givesUp(run)) {
				this.task.execute(next);
			}
		}
		finally {
			this.executing = false;
		}
	}

	private boolean givesUp(JobRun run) {
		if (this.task.isCancelled() || !this.jobs.template().isRunning()) {
			return true;
		}
		String reason = reasonToGiveUp(run);
		if (reason != null) {
			logger.warn(("Job '%s' is not tried again for its due time %s, because %s. Check at the endpoint 'locks' "
					+ "whether another instance has run it.")
				.formatted(LockException.printable(run.key()), run.firing().dueTime(), reason));
		}
		return reason != null;
	}

	private @Nullable String reasonToGiveUp(JobRun run) {
		if (this.jobs.nanoTime() - this.failedAt >= this.gracePeriod) {
			return "'distributed-lock.job-grace-period' is over";
		}
		if (this.task.untilNext(run.firing()).orElse(1) <= 0 || run.isNextCronDue()) {
			return "its next due time has come";
		}
		return run.firing().attempts().isRepeatable() ? null : "its task might repeat another run";
	}

}
