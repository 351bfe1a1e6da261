package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.time.Duration;
import java.time.InstantSource;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockSpec;
import org.jspecify.annotations.Nullable;

import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.format.annotation.DurationFormat;
import org.springframework.format.datetime.standard.DurationFormatterUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.util.StringUtils;

/**
 * The runs of a method by its {@link Scheduled @Scheduled} annotations. They determine
 * how long a lock must be held so that only one instance runs the method each time.
 * <p>
 * Instances that follow a cron expression start at the same time by their clocks, so half
 * the time until the next run is enough, and never more than a minute. Instances that
 * follow a fixed rate or delay start at any time, so they need almost all of the time
 * until the next run. A late run holds the lock for a shorter time, so that it is free
 * for the next run.
 */
final class ScheduledRuns {

	/**
	 * Clocks that differ by more are wrong. And operators may want to run a job by hand
	 * soon after its schedule.
	 */
	private static final Duration LONGEST_DIFFERENCE = Duration.ofMinutes(1);

	/**
	 * A run of a cron expression may start early by a second. That happens when the clock
	 * is set back after the run was planned.
	 */
	private static final Duration TOO_EARLY = Duration.ofSeconds(1);

	/**
	 * Rare runs may start early by more, as a clock may be wrong until the first
	 * synchronization.
	 */
	private static final Duration RARE_TOO_EARLY = Duration.ofSeconds(30);

	/**
	 * Enough runs to find the shortest interval of a usual cron expression.
	 */
	private static final int CRON_RUNS = 50;

	private static final LocalDateTime ANY_MONDAY = LocalDateTime.of(2024, 1, 1, 0, 0);

	private final List<Schedule> schedules;

	private ScheduledRuns(List<Schedule> schedules) {
		this.schedules = schedules;
	}

	/**
	 * Return whether Spring runs a method by a schedule.
	 * @param method the method
	 * @return whether it does
	 */
	static boolean areThereFor(Method method) {
		return annotations(method).findAny().isPresent();
	}

	/**
	 * Determine the runs of a method.
	 * @param method the method
	 * @param reader resolves placeholders
	 * @param clock the clock that cron expressions follow
	 * @param nanoTime the monotonic clock that fixed rates follow
	 * @return its runs
	 * @throws io.distributedlock.InvalidLockDefinitionException if there is no schedule
	 */
	static ScheduledRuns of(Method method, AttributeReader reader, InstantSource clock, LongSupplier nanoTime) {
		List<Schedule> schedules = annotations(method).map((schedule) -> schedule(schedule, reader, clock, nanoTime))
			.toList();
		if (schedules.isEmpty()) {
			throw reader.invalid(
					"Its minHold is '%s', but the method is not @Scheduled.".formatted(DistributedLock.BY_SCHEDULE),
					"Set minHold to a time, such as 10s.", null);
		}
		return new ScheduledRuns(schedules);
	}

	/**
	 * Return how long a run that starts in time must hold the lock.
	 * @return the time, or null if the runs follow each other too soon
	 */
	@Nullable Duration hold() {
		return shortest(Schedule::hold);
	}

	/**
	 * Return how long a run that starts now must hold the lock. Must be called at each
	 * run, even if it gets no lock.
	 * @return the time, or null if the next run follows too soon
	 */
	@Nullable Duration holdFromNow() {
		return shortest(Schedule::holdFromNow);
	}

	private @Nullable Duration shortest(Function<Schedule, Duration> hold) {
		Duration shortest = Collections.min(this.schedules.stream().map(hold).toList());
		return (shortest.compareTo(LockSpec.MIN_TTL) < 0) ? null : shortest;
	}

	private static Stream<MergedAnnotation<Scheduled>> annotations(Method method) {
		return MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY).stream(Scheduled.class);
	}

	private static Schedule schedule(MergedAnnotation<Scheduled> annotation, AttributeReader reader,
			InstantSource clock, LongSupplier nanoTime) {
		String cron = reader.resolve("cron", annotation.getString("cron"));
		if (cron.equals(Scheduled.CRON_DISABLED)) {
			return () -> LONGEST_DIFFERENCE;
		}
		if (!cron.isEmpty()) {
			String zone = reader.resolve("zone", annotation.getString("zone"));
			return new Cron(CronExpression.parse(cron),
					zone.isEmpty() ? ZoneId.systemDefault() : StringUtils.parseTimeZoneString(zone).toZoneId(), clock);
		}
		TimeUnit unit = annotation.getEnum("timeUnit", TimeUnit.class);
		Duration rate = interval("fixedRate", annotation, unit, reader);
		if (!rate.isNegative()) {
			return new FixedRate(rate, nanoTime);
		}
		Duration delay = interval("fixedDelay", annotation, unit, reader);
		return () -> delay.isNegative() ? Duration.ZERO : mostOf(delay);
	}

	private static Duration interval(String attribute, MergedAnnotation<Scheduled> schedule, TimeUnit unit,
			AttributeReader reader) {
		String text = reader.resolve(attribute, schedule.getString(attribute + "String"));
		return text.isEmpty() ? Duration.of(schedule.getLong(attribute), unit.toChronoUnit())
				: DurationFormatterUtils.detectAndParse(text, DurationFormat.Unit.fromChronoUnit(unit.toChronoUnit()));
	}

	private static Duration mostOf(Duration interval) {
		return interval.multipliedBy(9).dividedBy(10);
	}

	private interface Schedule {

		/**
		 * Return how long a run that starts in time holds the lock.
		 */
		Duration hold();

		/**
		 * Return how long a run that starts now holds the lock.
		 */
		default Duration holdFromNow() {
			return hold();
		}

	}

	private record Cron(CronExpression expression, ZoneId zone, InstantSource clock,
			Duration interval) implements Schedule {

		Cron(CronExpression expression, ZoneId zone, InstantSource clock) {
			this(expression, zone, clock, shortestInterval(expression));
		}

		private static Duration shortestInterval(CronExpression expression) {
			Duration shortest = Duration.ofDays(1);
			LocalDateTime last = expression.next(ANY_MONDAY);
			for (int i = 0; i < CRON_RUNS && last != null; i++) {
				LocalDateTime next = expression.next(last);
				if (next != null && Duration.between(last, next).compareTo(shortest) < 0) {
					shortest = Duration.between(last, next);
				}
				last = next;
			}
			return shortest;
		}

		@Override
		public Duration hold() {
			return hold(this.interval);
		}

		/**
		 * A run may start a little early. Its scheduled time is then still ahead, and
		 * must not be mistaken for the next run.
		 */
		@Override
		public Duration holdFromNow() {
			ZonedDateTime now = this.clock.instant().atZone(this.zone);
			ZonedDateTime next = this.expression.next(now.plus(tooEarly()));
			return (next != null) ? hold(Duration.between(now, next)) : hold();
		}

		private Duration tooEarly() {
			Duration any = Collections.min(List.of(TOO_EARLY, this.interval.dividedBy(10)));
			Duration rare = Collections.min(List.of(RARE_TOO_EARLY, this.interval.dividedBy(60)));
			return Collections.max(List.of(any, rare));
		}

		private Duration hold(Duration untilNext) {
			return Collections.min(List.of(untilNext.dividedBy(2), this.interval.dividedBy(2), LONGEST_DIFFERENCE));
		}

	}

	/**
	 * Runs at a fixed rate. Spring does not say when a run was due. But a late run does
	 * not delay later runs, so the earliest runs show the schedule.
	 */
	private static final class FixedRate implements Schedule {

		private final Duration interval;

		private final LongSupplier nanoTime;

		private @Nullable Long due;

		FixedRate(Duration interval, LongSupplier nanoTime) {
			this.interval = interval;
			this.nanoTime = nanoTime;
		}

		@Override
		public Duration hold() {
			return mostOf(this.interval);
		}

		@Override
		public synchronized Duration holdFromNow() {
			long now = this.nanoTime.getAsLong();
			long period = Math.max(this.interval.toNanos(), 1);
			long late = (this.due != null && now - this.due >= period) ? (now - this.due) % period : 0;
			this.due = now - late;
			return mostOf(Duration.ofNanos(period - late));
		}

	}

}
