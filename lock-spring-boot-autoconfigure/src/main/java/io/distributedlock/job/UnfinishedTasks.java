package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

/**
 * Warns if the application stops while an {@link OutageRetry} is open, or while a task
 * still has keys of a job to run, such as the remaining tenants of a loop. It does so on
 * the thread that closes the application context, because the JVM may end right
 * afterwards.
 */
final class UnfinishedTasks {

	private static final PrintableLog logger = PrintableLog.of(UnfinishedTasks.class);

	/**
	 * How long a stop waits for loops to end. Most end quickly, as their calls are
	 * skipped.
	 */
	private static final long LONGEST_WAIT = Duration.ofSeconds(3).toNanos();

	private static final long POLL_MILLIS = 10;

	private final Map<PlannedTask, LastCall> lastCalls = new ConcurrentHashMap<>();

	private final Set<OutageRetry> retries = ConcurrentHashMap.newKeySet();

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
	 * Log the warnings. The locks must have stopped.
	 */
	void report() {
		long start = System.nanoTime();
		try {
			while (this.lastCalls.values().stream().anyMatch(LastCall::isInLoop)
					&& System.nanoTime() - start < LONGEST_WAIT) {
				TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
			}
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
		List<OutageRetry> reported = this.retries.stream().filter(OutageRetry::stopNow).toList();
		for (LastCall call : this.lastCalls.values()) {
			Firing firing = call.run().firing();
			if (!reported.contains(firing.attempts().retry()) && call.isInLoop()) {
				logger.warn(("The application stops before the end of the task that has called job '%s' for its due "
						+ "time %s, so any key that the task has not reached is left out. Check at the endpoint "
						+ "'locks' whether another instance has run those keys.")
					.formatted(call.run().key(), firing.dueTime()));
			}
		}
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
		 * Return whether the execution is still in progress, and may have further keys.
		 */
		boolean isInLoop() {
			return this.run.isKeyed() && this.run.firing().attempts().hasBegun() && this.code.isStarted()
					&& Objects.equals(this.code.lastStart(), this.executionStart);
		}

	}

}
