package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.config.TaskExecutionOutcome.Status;

/**
 * Warns of the work that a shutdown leaves undone: an open {@link OutageRetry}, the
 * remaining keys of a loop, or a run that fails. A scheduler on virtual threads logs no
 * exceptions during a shutdown, so this may be the only trace. An execution gets one
 * warning for a job. It is logged on the thread that closes the application context,
 * because the JVM may end right afterwards. A frequent poller gets a line at INFO
 * instead, as many shutdowns cut one short.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class UnfinishedTasks {

	private static final PrintableLog logger = PrintableLog.of(UnfinishedTasks.class);

	/**
	 * How long a shutdown waits for loops to end. Most end quickly, as their calls are
	 * skipped.
	 */
	private static final long LONGEST_WAIT = Duration.ofSeconds(3).toNanos();

	private static final long POLL_MILLIS = 10;

	private static final long SOON = Duration.ofMinutes(1).toMillis();

	private static final String LOOP_CUT_SHORT = "The application stops before the end of the task that has called "
			+ "job '%s' for its due time %s, so any key that the task has not reached is left out. Check at the "
			+ "endpoint 'locks' which keys, including this one, have not succeeded since then.";

	private static final String TASK_FAILED = "The task that has called job '%s' for its due time %s has failed during "
			+ "the shutdown. It is unknown whether it had further keys, so check at the endpoint 'locks' that each key "
			+ "has succeeded since then.";

	private static final String FAILED = "Job '%s' has failed during the shutdown, so its work for the due time %s "
			+ "may be missing. Check its last run at the endpoint 'locks'.";

	private final Map<PlannedTask, LastCall> lastCalls = new ConcurrentHashMap<>();

	private final Set<OutageRetry> retries = ConcurrentHashMap.newKeySet();

	/**
	 * The first failure of each job during the shutdown, by the name of the job.
	 */
	private final Map<String, Failure> failures = new ConcurrentHashMap<>();

	void setOpen(OutageRetry retry, boolean open) {
		if (open) {
			this.retries.add(retry);
		}
		else {
			this.retries.remove(retry);
		}
	}

	void called(PlannedTask task, JobRun run) {
		if (!this.lastCalls.containsKey(task)) {
			this.lastCalls.keySet().removeIf((other) -> other.isRetired() && !other.code().isStarted());
		}
		this.lastCalls.put(task, new LastCall(run, task.code(), task.code().lastStart()));
	}

	/**
	 * Forget the executions that have ended before the shutdown, which begins now.
	 */
	public void beginShutdown() {
		this.lastCalls.values().removeIf((call) -> !call.code().isStarted());
	}

	/**
	 * Note how a call has ended during the shutdown.
	 * @param exception its exception, or null for a success
	 */
	void ended(JobRun run, @Nullable Throwable exception) {
		if (exception == null) {
			// A @Retryable has made up for the failure
			this.failures.values().removeIf((failure) -> failure.run().key().equals(run.key()));
		}
		else if (run.firing().executedTask() != null) {
			this.failures.putIfAbsent(run.jobName(), new Failure(run, exception));
		}
	}

	/**
	 * Log the warnings. The locks must have stopped.
	 */
	void report() {
		long start = System.nanoTime();
		try {
			while (this.lastCalls.values().stream().anyMatch((call) -> call.isLoopWith(Status.STARTED))
					&& System.nanoTime() - start < LONGEST_WAIT) {
				TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
			}
		}
		catch (InterruptedException _) {
			Thread.currentThread().interrupt();
		}
		this.retries.forEach(OutageRetry::stopNow);
		for (LastCall call : this.lastCalls.values()) {
			if (call.isLoopWith(Status.STARTED) || call.isLoopWith(Status.ERROR)) {
				Failure failure = this.failures.remove(call.run().jobName());
				// The task's own code may have failed between two keys, or after the last
				String message = (failure == null && call.isLoopWith(Status.ERROR)) ? TASK_FAILED : LOOP_CUT_SHORT;
				log(message, call.run(), (failure != null) ? failure.exception() : null);
			}
		}
		for (Failure failure : this.failures.values()) {
			log(FAILED + (failure.run().isKeyed() ? " Check its other keys, too." : ""), failure.run(),
					failure.exception());
		}
	}

	private static void log(String warning, JobRun run, @Nullable Throwable exception) {
		OutageRetry retry = run.firing().attempts().retry();
		if (retry != null && retry.hasReportedStop()) {
			return;
		}
		if (isPoller(run)) {
			logger.info(("The task of job '%s' has not finished for its due time %s, because it has failed or the "
					+ "application stops. It is due again within a minute.%s")
				.formatted(run.key(), run.firing().dueTime(), (exception != null) ? " Cause: " + exception : ""));
		}
		else {
			logger.warn(warning.formatted(run.key(), run.firing().dueTime()), exception);
		}
	}

	/**
	 * Return whether the task of a run is due again within a minute of its due time. The
	 * time from now would not do, because a daily run may be that long. A job with
	 * {@code retryFor} is no poller, as it owes a run for each due time.
	 */
	static boolean isPoller(JobRun run) {
		PlannedTask task = run.firing().executedTask();
		Instant due = run.firing().dueTime();
		return task != null && due != null && !run.history().job().hasRetryFor()
				&& task.expectedAfter(due.toEpochMilli()).orElse(Long.MAX_VALUE) <= due.toEpochMilli() + SOON;
	}

	private record Failure(JobRun run, Throwable exception) {
	}

	/**
	 * The last call of a job that a task has made.
	 *
	 * @param run its attempt to run the job
	 * @param code the code of its task
	 * @param executionStart when the execution that made the call has begun
	 */
	private record LastCall(JobRun run, TaskCode code, @Nullable Instant executionStart) {

		/**
		 * Return whether the execution may have further keys, and has the given status.
		 */
		boolean isLoopWith(Status status) {
			return this.run.isKeyed() && this.run.firing().attempts().hasBegun() && this.code.status() == status
					&& Objects.equals(this.code.lastStart(), this.executionStart);
		}

	}

}
