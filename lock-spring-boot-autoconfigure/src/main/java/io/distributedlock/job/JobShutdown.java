package io.distributedlock.job;

import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.ThreadStacks;
import io.distributedlock.internal.Warnings;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a shutdown means for jobs. A run with {@code retryFor} counts as failed if
 * it ends after Spring has stopped the beans, so the shutdown first waits for it. Runs
 * that fall due during that wait are left to other instances.
 *
 * @since 0.1.0
 * @see UnfinishedTasks
 * @hidden
 */
@InternalApi
public final class JobShutdown {

	// One logger has all messages about retryFor
	private static final PrintableLog logger = PrintableLog.of(OwedRunRetry.class);

	/**
	 * The last holder on this instance of the lock of each job with {@code retryFor}.
	 */
	private final Map<String, Holder> holders = new ConcurrentHashMap<>();

	private final Warnings warnings = new Warnings(JobRegistry.MAX_WARNINGS);

	private volatile BooleanSupplier closing = () -> false;

	private volatile boolean stopping;

	private volatile boolean stopped;

	private volatile Instant lastDueTime = Instant.MAX;

	/**
	 * Note whether Spring has stopped the beans, and no longer waits for their work.
	 * @param stopped whether it has
	 * @param closing tells whether the application context has begun to close. Its event
	 * would not do, because a job can react to that before the library receives it
	 */
	public void setState(boolean stopped, BooleanSupplier closing) {
		this.stopping = stopped;
		this.stopped = stopped;
		this.closing = closing;
	}

	/**
	 * Plan no further attempts, because the current thread closes the application.
	 * @return tells whether there is a run to wait for. One that has lost its lock cannot
	 * record a success, and one that has caused the shutdown cannot end before it
	 */
	public BooleanSupplier begin() {
		this.stopping = true;
		// Outside a job, this thread may have begun an asynchronous run that goes on
		Thread closingJob = (Firing.bound() != null) ? Thread.currentThread() : null;
		return () -> this.holders.values()
			.stream()
			.anyMatch((holder) -> holder.lease().isHeld() && !holder.thread().equals(closingJob)
					&& !ThreadStacks.isExiting(holder.thread()));
	}

	/**
	 * Leave the runs of any job that fall due from now on to the other instances. Some
	 * schedulers keep firing while the shutdown waits for a run, and the end of that wait
	 * would cut such a run short.
	 */
	public void leaveLaterRunsToOthers() {
		this.lastDueTime = Instant.now();
	}

	/**
	 * Return whether a run must be skipped, and log the first such run of each job.
	 */
	boolean leavesToOthers(JobRun run) {
		Firing firing = run.firing();
		Instant due = firing.dueTime();
		boolean left = due != null && due.isAfter(this.lastDueTime) && !firing.isOffSchedule()
				&& !firing.attempts().hasBegun();
		if (left && this.warnings.isFirst("left " + run.jobName())) {
			logger.info(("Job '%s' is left to other instances from its due time %s on, because this one is shutting "
					+ "down. The run is missed if no other instance is up, unless retryFor makes up for it.")
				.formatted(run.jobName(), due));
		}
		return left;
	}

	/**
	 * Return whether no further attempts may be planned.
	 */
	boolean isStopping() {
		return this.stopping;
	}

	/**
	 * Return whether no run may be started on request, as the shutdown could cut it
	 * short.
	 */
	boolean refusesStarts() {
		return isStopping() || isClosing();
	}

	/**
	 * Return whether the application context has begun to close. The outcome of a run
	 * does not depend on this.
	 */
	boolean isClosing() {
		return this.closing.getAsBoolean();
	}

	/**
	 * Note that a call on the current thread has got the lock of its job.
	 */
	void locked(JobDefinition job, LockLease lease) {
		Holder outer = this.holders.get(lease.key());
		if (job.hasRetryFor() && (outer == null || !outer.lease().isHeld())) {
			this.holders.put(lease.key(), new Holder(lease, Thread.currentThread()));
		}
	}

	/**
	 * Return the failure to record for a run, or null for a success. A run that outlasts
	 * the beans can return normally with its work undone, because it was interrupted, or
	 * has caught the exceptions of a closed database. An earlier return cannot be told
	 * from a finished run.
	 */
	@Nullable Throwable outcome(JobDefinition job, String key, @Nullable Throwable thrown) {
		if (thrown != null || !job.hasRetryFor()) {
			return thrown;
		}
		if (this.stopped) {
			String message = ("Job '%s' has ended after Spring stopped its beans, so its run counts as failed, and "
					+ "may be retried. A shutdown waits for a run for at most "
					+ "'spring.lifecycle.timeout-per-shutdown-phase'. See docs/operations/shutdown.md.")
				.formatted(LockException.printable(key));
			logger.warn(message);
			return new CancellationException(message);
		}
		if (isClosing() && this.warnings.isFirst("returned " + key)) {
			logger.info("Job '" + key + "' has returned during the shutdown, which does not count as a failure. "
					+ "A job that leaves work undone must throw an exception in order to be retried.");
		}
		return null;
	}

	private record Holder(LockLease lease, Thread thread) {
	}

}
