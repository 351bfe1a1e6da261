package io.distributedlock.job;

import java.time.Instant;
import java.util.Optional;

/**
 * Tells the code of a {@link io.distributedlock.ScheduledLock @ScheduledLock} method for
 * which time it runs. A run can begin late, so a job that works on "yesterday" should
 * count from this time and not from the clock.
 *
 * <pre class="code">
 * Instant due = DueTime.current().orElseGet(Instant::now);
 * </pre>
 *
 * With a cron expression, all instances have the same due time. With a fixed rate or
 * delay, it is the time for which the scheduler of this instance has planned the run.
 *
 * @since 0.1.0
 */
public final class DueTime {

	/**
	 * The key of the due time in the Reactor context of a reactive or suspending job. Its
	 * value is an {@link Instant}. The key is missing if there is no due time.
	 */
	public static final String CONTEXT_KEY = "io.distributedlock.job.DueTime";

	private DueTime() {
	}

	/**
	 * Return the due time of the job that runs on this thread. A job that another job has
	 * called gets the due time of that job.
	 * @return the due time; empty outside a job, if no scheduled task has caused the
	 * call, and if the scheduler is unknown
	 */
	public static Optional<Instant> current() {
		return Optional.ofNullable(Firing.bound())
			.filter((firing) -> firing.kind() == Firing.Kind.INSIDE)
			.map(Firing::dueTime);
	}

}
