package io.distributedlock.job;

import java.time.Duration;
import java.util.OptionalLong;

import io.distributedlock.job.Firing.Kind;

/**
 * Decides from a {@link JobRecord} whether a job with {@link RetryFor} still
 * <em>owes</em> a successful run for a due time, and whether an attempt may begin. A
 * success counts for the due time that its run has claimed, and for all due times before
 * its start.
 *
 * @param job the job, which must have {@code retryFor}
 * @param record its record
 * @param now the time by the clock of the store, in milliseconds
 */
record OwedRuns(JobDefinition job, JobRecord record, long now) {

	/**
	 * The record's {@link Debt}.
	 */
	private static final String OWED = "owed";

	/**
	 * Return whether a due time has no successful run. Without a record, nothing is owed,
	 * because the job may be new, or the store may have lost a success.
	 */
	boolean isOwed(long due) {
		return due >= owedFrom();
	}

	/**
	 * Return whether a due time had no successful run before the next one came.
	 */
	boolean wasLeftOwed(long due) {
		long next = this.job.nextCron(due).orElse(Long.MAX_VALUE);
		return hasBegun(next) ? due >= debt().withoutSuccess() : isOwed(due);
	}

	boolean hasSucceeded(long due) {
		return !isOwed(due) && (isClaimed(due) || lastSuccess() >= due);
	}

	/**
	 * Return whether a run has begun that counts for a due time.
	 */
	boolean hasBegun(long due) {
		return lastStart() >= due || isClaimed(due);
	}

	/**
	 * Return whether an attempt for a due time may begin, provided that the lock is free.
	 */
	boolean allowsAttempt(long due) {
		return isOwed(due) && this.job.dueTimeToRetry(this.now).equals(OptionalLong.of(due))
				&& this.now >= pauseEnd(due);
	}

	/**
	 * Return when the pause after the last run for a due time ends.
	 */
	long pauseEnd(long due) {
		return this.record.number(JobRecord.END).orElse(lastStart()) + this.job.retryFor().pause(lastStart() - due);
	}

	/**
	 * Return whether the last run for a due time may have lost its lock because it took
	 * too long. The margins are needed because a lease begins before the start in the
	 * record, and its holder gives it up a little early.
	 * @param limit for how long a run can hold the lock
	 * @param freeSince when the lock was first seen free after that run
	 */
	boolean mayHaveExceeded(long due, Duration limit, long freeSince) {
		OptionalLong end = this.record.number(JobRecord.END);
		long margin = end.isPresent() ? Math.min(limit.toMillis() / 10, 1000) : this.job.retryFor().shortestPause();
		return hasBegun(due) && end.orElse(freeSince) + margin - lastStart() >= limit.toMillis();
	}

	/**
	 * Return whether a firing may claim its due time, as far as {@code retryFor} is
	 * concerned. An attempt may have waited for its scheduler, so it is refused if any
	 * run has begun since it was planned. That run may hang, or its success may be
	 * written late.
	 */
	boolean admits(Firing firing) {
		OptionalLong previous = firing.previousStart();
		return previous.isEmpty() || (previous.getAsLong() == lastStart() && allowsAttempt(firing.due()));
	}

	/**
	 * Note in the record what is owed after a run that begins now. The record must still
	 * have the outcome of the previous run.
	 */
	void begin(Firing firing) {
		long withoutSuccess = hasRunWithCron() ? owedFrom() : this.now + 1;
		// An instance whose schedule is disabled keeps what the others have expected
		long afterSuccess = new DueTimeClaims(this.job, this.record, this.now).nextCron()
			.orElse(expectedAfter(this.now));
		if (firing.kind() == Kind.CRON) {
			afterSuccess = Math.max(afterSuccess, firing.due() + 1);
			// The first run of a new job or schedule is owed although none was expected
			if (firing.due() > lastSuccess()) {
				withoutSuccess = Math.min(withoutSuccess, firing.due());
			}
		}
		this.record.set(OWED, this.now + "," + withoutSuccess + "," + afterSuccess);
	}

	/**
	 * Return when the last run began, or 0 if there is no record.
	 */
	long lastStart() {
		return this.record.number(JobRecord.START).orElse(0);
	}

	private long lastSuccess() {
		return this.record.number(JobRecord.SUCCESS).orElse(0);
	}

	private boolean isClaimed(long due) {
		return this.record.numbers(DueTimeClaims.CRON).anyMatch((claimed) -> claimed == due);
	}

	/**
	 * Return whether an instance with a cron schedule has run the job. Until then, a past
	 * cron time may be one that no instance has ever planned.
	 */
	private boolean hasRunWithCron() {
		return this.record.has(JobRecord.START) && this.record.has(JobRecord.NEXT);
	}

	private long owedFrom() {
		if (!hasRunWithCron()) {
			return Long.MAX_VALUE;
		}
		boolean succeeded = this.record.has(JobRecord.END) && !this.record.has(JobRecord.ERROR);
		return succeeded ? debt().afterSuccess() : debt().withoutSuccess();
	}

	private Debt debt() {
		long[] times = this.record.numbers(OWED).toArray();
		if (times.length >= 3 && times[0] == lastStart()) {
			return new Debt(times[1], times[2]);
		}
		// The last run was on an instance without retryFor. In doubt, a success counts
		// for all due times up to its end
		return new Debt(lastSuccess() + 1, expectedAfter(lastStart()));
	}

	private long expectedAfter(long time) {
		return Math.max(this.record.number(JobRecord.NEXT).orElse(0), time + 1);
	}

	/**
	 * The times from which due times are owed after the last run. In the record, they
	 * follow the start of that run, because an instance without {@code retryFor} leaves
	 * the times of an earlier run there.
	 *
	 * @param withoutSuccess applies while the run is in progress, or if it fails or dies
	 * @param afterSuccess applies if it succeeds. It is the next time of that run's
	 * schedule, so a changed schedule owes nothing before it
	 */
	private record Debt(long withoutSuccess, long afterSuccess) {

	}

}
