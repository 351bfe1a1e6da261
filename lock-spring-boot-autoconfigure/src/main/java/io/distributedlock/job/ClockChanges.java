package io.distributedlock.job;

import java.lang.reflect.Field;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.support.CronExpression;
import org.springframework.scheduling.support.CronTrigger;

/**
 * Warns of a cron schedule whose time of day is skipped or repeated when the clocks of
 * its zone change. Spring then fires never or twice. The two firings are different due
 * times, so the record does not prevent the second run.
 */
final class ClockChanges {

	private static final PrintableLog logger = PrintableLog.of(ClockChanges.class);

	/**
	 * A year, and the week by which the date of a change can move.
	 */
	private static final Duration HORIZON = Duration.ofDays(372);

	private final Warnings warnings = new Warnings();

	/**
	 * Check the schedule of a task that is known to run a job, unless it was checked
	 * before.
	 */
	void check(PlannedTask task, String job) {
		if (task instanceof TriggeredTask triggered) {
			triggered.checkCronOnce((trigger, clock) -> check(trigger, clock, job));
		}
	}

	private void check(CronTrigger trigger, Clock clock, String job) {
		try {
			ZoneId zone = Objects.requireNonNullElse(zoneOf(trigger), clock.getZone());
			String cron = trigger.getExpression();
			LocalDateTime time = firstAffectedTime(CronExpression.parse(cron), zone.getRules(), clock.instant());
			if (time != null && this.warnings.isFirst(List.of(job, cron, zone))) {
				logger.warn(("Job '%s' has the schedule '%s', but the zone %s %s %s when its clocks change. Spring "
						+ "runs a job twice at a time that is repeated, and never at one that is skipped. "
						+ "Choose another time of day, or set the zone of the schedule to UTC. Deploy that when "
						+ "the day's old and new time have both passed, or a run is repeated or missed.")
					.formatted(job, cron, zone, zone.getRules().getValidOffsets(time).isEmpty() ? "skips" : "repeats",
							time));
			}
		}
		catch (ReflectiveOperationException | RuntimeException ex) {
			logger.debug("The schedule of a job is not checked for changes of the clocks", ex);
		}
	}

	/**
	 * Return the zone of a trigger, or null if it uses that of its scheduler. Spring has
	 * no accessor for it.
	 */
	private static @Nullable ZoneId zoneOf(CronTrigger trigger) throws ReflectiveOperationException {
		Field field = CronTrigger.class.getDeclaredField("zoneId");
		field.setAccessible(true);
		return (ZoneId) field.get(trigger);
	}

	/**
	 * Return the first time of a schedule that a zone skips or repeats, or null if there
	 * is none within a year. A schedule that fires every hour does not count, as its runs
	 * stay an hour apart.
	 */
	static @Nullable LocalDateTime firstAffectedTime(CronExpression cron, ZoneRules zone, Instant now) {
		ZoneOffsetTransition change = zone.nextTransition(now);
		while (change != null && change.getInstant().isBefore(now.plus(HORIZON))) {
			LocalDateTime from = change.isGap() ? change.getDateTimeBefore() : change.getDateTimeAfter();
			LocalDateTime time = nextOrSame(cron, from);
			if (time != null && time.isBefore(from.plus(change.getDuration().abs())) && !firesEveryHour(cron, time)) {
				return time;
			}
			change = zone.nextTransition(change.getInstant());
		}
		return null;
	}

	private static boolean firesEveryHour(CronExpression cron, LocalDateTime firing) {
		return IntStream.range(0, 24)
			.mapToObj(firing::withHour)
			.allMatch((time) -> time.equals(nextOrSame(cron, time)));
	}

	private static @Nullable LocalDateTime nextOrSame(CronExpression cron, LocalDateTime time) {
		return cron.next(time.minusNanos(1));
	}

}
