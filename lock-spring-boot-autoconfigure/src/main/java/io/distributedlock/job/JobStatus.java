package io.distributedlock.job;

import java.time.Instant;
import java.util.OptionalLong;

import io.distributedlock.LockHolder;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.store.JobRecordStore.Snapshot;
import org.jspecify.annotations.Nullable;

/**
 * The last run of a scheduled job on any instance, and the next one. Times are those of
 * the store's clock.
 *
 * @param name the key of the job's lock, which is the name of a {@code @ScheduledLock},
 * or {@code name::key} if it has a key
 * @param outcome {@code running}, {@code succeeded}, {@code failed}, {@code died} (the
 * lock ended before the end of the run was recorded), or {@code none} if there is no
 * record
 * @param exception the class name of the exception, or null unless the run has failed
 * @param instance where it ran, as {@code application@host/pid}, or null without a record
 * @param lastStart when it began, or null without a record
 * @param durationMillis how long it took or has taken so far, or null if that is unknown
 * @param lastSuccess when the last successful run ended, or null if none is recorded
 * @param nextDue when the next run is due, or null if no schedule repeats
 * @param overdueMillis for how long a due run has been missing, otherwise 0
 * @since 0.1.0
 */
public record JobStatus(String name, String outcome, @Nullable String exception, @Nullable String instance,
		@Nullable Instant lastStart, @Nullable Long durationMillis, @Nullable Instant lastSuccess,
		@Nullable Instant nextDue, long overdueMillis) {

	static JobStatus of(String key, Snapshot snapshot, OptionalLong nextDue, long overdueMillis) {
		JobRecord record = new JobRecord(snapshot.text());
		long now = snapshot.time();
		boolean locked = record.isLockedBy(snapshot.holder());
		OptionalLong start = record.number(JobRecord.START);
		OptionalLong end = record.number(JobRecord.END);
		Long duration = (start.isPresent() && (end.isPresent() || locked))
				? Long.valueOf(end.orElse(now) - start.getAsLong()) : null;
		LockHolder owner = LockTemplate.describe(record.text(JobRecord.OWNER), null);
		return new JobStatus(key, outcome(record, snapshot.holder()),
				record.has(JobRecord.ERROR) ? record.text(JobRecord.ERROR) : null,
				(owner != null) ? owner.instance() : null, instant(start), duration,
				instant(record.number(JobRecord.SUCCESS)), instant(nextDue), overdueMillis);
	}

	static String outcome(JobRecord record, @Nullable String holder) {
		if (!record.has(JobRecord.START)) {
			return "none";
		}
		if (!record.has(JobRecord.END)) {
			return record.isLockedBy(holder) ? "running" : "died";
		}
		return record.has(JobRecord.ERROR) ? "failed" : "succeeded";
	}

	private static @Nullable Instant instant(OptionalLong millis) {
		return millis.isPresent() ? Instant.ofEpochMilli(millis.getAsLong()) : null;
	}

}
