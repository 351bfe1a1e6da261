package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;

import io.distributedlock.job.Firing.Kind;
import io.distributedlock.job.Firing.Task;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DueTimeClaims}. Each test method is its own job. Times are minutes
 * from the midnight in UTC before the end of daylight saving time in Europe.
 */
class DueTimeClaimsTests {

	private static final long MINUTE = 60_000;

	private static final long MIDNIGHT = Instant.parse("2026-10-25T00:00:00Z").toEpochMilli();

	private JobRecord record = new JobRecord("");

	private JobDefinition job;

	@BeforeEach
	void readSchedules(TestInfo test) {
		this.job = new JobDefinition(test.getTestMethod().orElseThrow(), getClass(), UnaryOperator.identity(), null,
				Duration.ZERO);
	}

	@Test
	@Scheduled(cron = "0 * * * * *")
	void clockThatWasFarAheadBlocksNothing() {
		for (int minute = 0; minute < 100; minute++) {
			assertThat(cron(minute, 10_000 + minute)).isTrue();
		}
		assertThat(cron(100, 100)).isTrue();
		assertThat(cron(100, 100)).isFalse();
		assertThat(cron(10_099, 10_099)).isTrue();
	}

	@Test
	@Scheduled(cron = "0 * * * * *")
	void clockThatIsFarAheadRunsTheJobOnlyWhenNoOtherDoes() {
		assertThat(List.of(cron(0, 0), cron(0, 60), cron(1, 61), cron(1, 1), cron(3, 63), cron(4, 64)))
			.containsExactly(true, false, false, true, true, true);
	}

	@ParameterizedTest
	@ValueSource(ints = { -100_000, -2, 0, 2, 100_000 })
	@Scheduled(cron = "0 * * * * *")
	void cronRunsOnceWhateverTheClockOfTheStoreSaysAndHoweverLate(int error) {
		for (int minute = 0; minute < 200; minute += 2) {
			assertThat(List.of(cron(minute + error, minute), cron(minute + error, minute))).containsExactly(true,
					false);
		}
		assertThat(at(200 + error).claim(firing(new Task(Kind.CRON, 0, 0), time(0), () -> time(200)))).isFalse();
		assertThat(this.record.toString()).hasSizeLessThan(600);
	}

	@Test
	@Scheduled(cron = "0 * * * * *")
	void instanceThatIsLateByAnyNumberOfDueTimesRepeatsNoRun() {
		LongStream.range(0, 50).forEach((minute) -> cron(minute, minute));
		assertThat(LongStream.range(0, 50).filter((due) -> cron(50, due))).as("repeated due times").isEmpty();
	}

	@Test
	@Scheduled(cron = "0 * * * * *")
	void lateInstanceRunsADueTimeThatNoOtherHasClaimed() {
		assertThat(List.of(cron(0, 0), cron(2, 2), cron(2, 1), cron(2, 1), cron(2, 2))).containsExactly(true, true,
				true, false, false);
	}

	@Test
	@Scheduled(cron = "0 30 2 * * *", zone = "Europe/Vienna")
	void repeatedHourHasTheDueTimesOfSpring() {
		assertThat(at(0).nextCron()).hasValue(time(30));
		assertThat(List.of(cron(30, 30), cron(90, 90), cron(91, 90))).containsExactly(true, true, false);
	}

	@Test
	@Scheduled(fixedRate = 60 * MINUTE)
	void fixedRateRunsOnceInEachPeriod() {
		Task a = new Task(Kind.RATE, 0, 60 * MINUTE);
		Task b = new Task(Kind.RATE, 0, 60 * MINUTE);
		assertThat(List.of(rate(a, 0, 20), rate(b, 57, 0), rate(a, 60, 0), rate(b, 117, 0))).containsExactly(true,
				false, true, false);
		assertThat(List.of(rate(b, 177, 0), rate(a, 120, 70), rate(a, 180, 10), rate(b, 237, 0)))
			.as("b stands in while a is late")
			.containsExactly(true, false, true, false);
		assertThat(rate(new Task(Kind.RATE, 0, 10 * MINUTE), 238, 0)).as("changed rate").isTrue();
		assertThat(rate(a, 0, 0)).as("clock of the store set back").isTrue();
	}

	@Test
	@Scheduled(fixedRate = 60 * MINUTE)
	void missedPeriodsOfAFixedRateAreNotMadeUpFor() {
		Task a = new Task(Kind.RATE, 0, 60 * MINUTE);
		Task b = new Task(Kind.RATE, 0, 60 * MINUTE);
		assertThat(List.of(rate(a, 0, 0), rate(b, 240, 0), rate(a, 241, 0))).containsExactly(true, true, false);
	}

	@Test
	@Scheduled(cron = "0 0 * * * *")
	void firingWithAnUnknownDueTimeSkipsWhileTheHoldOfAnEndedRunLasts() {
		Firing firing = Firing.withoutDueTime(Kind.UNKNOWN);
		this.record.set(JobRecord.HOLD, time(2));
		assertThat(at(1).claim(firing)).as("after a run that has died").isTrue();
		this.record.set(JobRecord.END, time(0));
		assertThat(List.of(at(1).claim(firing), at(3).claim(firing))).containsExactly(false, true);
	}

	@Test
	@Scheduled(cron = Scheduled.CRON_DISABLED)
	void taskWithAnUnknownScheduleStaysWithOneInstanceUntilItsHoldHasEnded() {
		Firing a = firing(new Task(Kind.REPEATED, 0, 0), 0, () -> 0);
		Firing b = firing(new Task(Kind.REPEATED, 0, 0), 0, () -> 0);
		assertThat(at(0).claim(a)).isTrue();
		this.record.set(JobRecord.HOLD, time(2));
		assertThat(List.of(at(1).claim(b), at(1).claim(a), at(3).claim(b))).containsExactly(false, true, true);
	}

	@Test
	@Scheduled(cron = "0 * * * * *")
	void unreadableValuesAreIgnoredAndUnknownOnesKept() {
		this.record = new JobRecord("cron=x,,99999999999999999999 floor= = later=version");
		assertThat(cron(0, 0)).isTrue();
		assertThat(this.record).hasToString("cron=" + MIDNIGHT + " floor=0 later=version skew=0");
	}

	@Test
	void executionOnItsOwnThreadTakesItsDueTimeThoughTheNextIsPlannedAndOneWasRejected() {
		AtomicLong minute = new AtomicLong();
		// The timer fires a millisecond before the time of day is due
		ManualScheduler scheduler = new ManualScheduler(() -> Instant.ofEpochMilli(time(minute.get()) - minute.get()));
		List<Long> due = new ArrayList<>();
		TriggeredTask task = new TriggeredTask(TaskCode.of(() -> due.add(Firing.current(null).due())), scheduler,
				new CronTrigger("0 * * * * *"), () -> minute.get() * (MINUTE + 1) * 1_000_000);
		scheduler.schedule(task.wrapped(), task.trigger());
		ManualScheduler.Entry entry = scheduler.entries.get(0);
		minute.set(1);
		entry.planNext();
		minute.set(2);
		entry.planNext();
		entry.task.run();
		assertThat(due).containsExactly(time(2));
	}

	@Test
	@Scheduled(cron = "0 * * * * *")
	void holdOfALateOrEarlyCronRunEndsBeforeTheNext() {
		assertThat(LongStream.of(-2000, 0, 50_000)
			.map((late) -> this.job.hold(firing(new Task(Kind.CRON, 0, 0), MIDNIGHT, () -> MIDNIGHT + late))))
			.containsExactly(31_000L, 30_000L, 5000L);
	}

	@Test
	@Scheduled(fixedRate = 10 * MINUTE)
	void holdOfALateRunAtAFixedRateEndsBeforeTheNext() {
		assertThat(this.job.hold(firing(new Task(Kind.RATE, 0, 10 * MINUTE), 0, () -> 16 * MINUTE))).isEqualTo(216_000);
	}

	private boolean cron(long store, long due) {
		return at(store).claim(firing(new Task(Kind.CRON, 0, 0), time(due), () -> time(due)));
	}

	private boolean rate(Task task, long due, long late) {
		return at(due + late).claim(firing(task, due * MINUTE, () -> (due + late) * MINUTE));
	}

	private static Firing firing(Task task, long due, LongSupplier clock) {
		return new Firing(task, due, clock, null, null);
	}

	private DueTimeClaims at(long minute) {
		return new DueTimeClaims(this.job, this.record, time(minute));
	}

	private static long time(long minute) {
		return MIDNIGHT + minute * MINUTE;
	}

}
