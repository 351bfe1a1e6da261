package io.distributedlock.interceptor;

import java.time.Duration;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockSpec;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.ScheduledLock;
import io.distributedlock.job.JobDefinition;
import org.jspecify.annotations.Nullable;

import org.springframework.core.annotation.MergedAnnotation;

/**
 * Reads {@link ScheduledLock#retryFor()}, and refuses it where it cannot work.
 */
final class RetryForReader {

	private RetryForReader() {
	}

	/**
	 * Return the time of the property or the attribute, or zero if there is none.
	 */
	static Duration read(MergedAnnotation<DistributedLock> lock, LockOverride override, AttributeReader reader) {
		MergedAnnotation<?> source = lock.getMetaSource();
		String text = (source != null && source.getType() == ScheduledLock.class) ? source.getString("retryFor") : "";
		Duration time = LockOverride.choose(override.retryFor(),
				reader.duration("retryFor", text, RetryForReader::checkRange));
		return (time != null) ? time : Duration.ZERO;
	}

	private static Duration checkRange(Duration time) {
		if (time.isNegative() || time.compareTo(LockSpec.MAX_DURATION) > 0) {
			throw new IllegalArgumentException(
					"'retryFor' must be from 0 to %d days but is %s".formatted(LockSpec.MAX_DURATION.toDays(), time));
		}
		return time;
	}

	/**
	 * Check a lock that has {@code retryFor}.
	 */
	static void check(@Nullable JobDefinition job, LockSpec spec, boolean keyed, OnStoreFailure onStoreFailure,
			AttributeReader reader) {
		if (job == null) {
			throw reader.invalid("It has retryFor, but it is not the lock of a @Scheduled job.",
					"Remove it here, and set the attribute retryFor on a @ScheduledLock whose method has a cron schedule.",
					null);
		}
		if (keyed) {
			throw reader.invalid("It has retryFor and a key, but the library cannot know which keys are due.",
					"Put retryFor on the scheduled loop, as in docs/recipes/tenant-jobs.md#one-retried-loop.", null);
		}
		if (job.hasScheduleOtherThanCron()) {
			throw reader.invalid(
					"It has retryFor, but a fixed rate, a fixed delay or a one-time schedule has no due times that all instances share.",
					"Give the method only cron schedules, or remove retryFor.", null);
		}
		if (spec.permits() > 1) {
			throw reader.invalid(
					"It has retryFor, but several callers may hold its lock, so its runs are not recorded.",
					"Make the lock exclusive, or remove retryFor.", null);
		}
		if (onStoreFailure == OnStoreFailure.PROCEED_UNLOCKED) {
			throw reader.invalid(
					"It has retryFor, but a run with PROCEED_UNLOCKED is not recorded, so it would be repeated.",
					"Set onStoreFailure to THROW, or set retryFor to 0.", null);
		}
	}

}
