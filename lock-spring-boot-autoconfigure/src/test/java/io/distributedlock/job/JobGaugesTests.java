package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;

import io.distributedlock.job.SimulatedJob.Instance;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.config.FixedDelayTask;
import org.springframework.scheduling.config.FixedRateTask;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * When a job counts as failing or overdue. Times are minutes after midnight.
 */
class JobGaugesTests {

	private static final Duration HOUR = Duration.ofHours(1);

	@AutoClose
	private final SimulatedJob job = new SimulatedJob();

	@Test
	void jobIsFailingFromTheFirstFailureUntilASuccess() {
		Instance a = this.job.start(schedule("cron"));
		Instance b = this.job.start(schedule("cron"));
		this.job.runTime = Duration.ofMinutes(30);
		this.job.failing = true;
		this.job.until(89);
		assertThat(b.summary().failing()).isFalse();
		this.job.until(130);
		assertThat(b.summary().failing()).as("during the next run").isTrue();
		this.job.until(170);
		this.job.loseRecord();
		this.job.failing = false;
		this.job.until(209);
		assertThat(b.summary().failing()).as("after the loss of the record").isTrue();
		this.job.until(250);
		assertThat(a.summary().failing()).isFalse();
		assertThat(b.summary().failing()).isFalse();
	}

	@Test
	void runThatDiedCountsAsFailingDuringTheNextRun() {
		Instance a = this.job.start(schedule("cron"));
		this.job.runTime = Duration.ofMinutes(30);
		this.job.until(70);
		a.kill();
		Instance b = this.job.start(schedule("cron"));
		this.job.until(130);
		assertThat(b.summary().failing()).isTrue();
		this.job.until(150);
		assertThat(b.summary().failing()).isFalse();
	}

	@Test
	void successOfAVersionThatKnowsNoFailureTimeEndsTheFailure() {
		assertThat(new JobRecord("owner=a start=30 failure=10 success=20").isFailing("a")).isFalse();
		assertThat(new JobRecord("owner=a start=30 failure=20 success=10").isFailing("a")).isTrue();
	}

	@ParameterizedTest
	@ValueSource(strings = { "cron", "trigger", "rate", "delay" })
	void healthyJobIsNeverOverdueThoughItsRecordIsLost(String kind) {
		this.job.runTime = Duration.ofMinutes(10);
		Instance a = this.job.start(schedule(kind));
		this.job.until(17);
		Instance b = this.job.startInCode(schedule(kind));
		for (int minute = 18; minute < 500; minute++) {
			this.job.until(minute);
			if (minute == 335) {
				this.job.loseRecord();
			}
			assertThat(a.overdueMinutes() + b.overdueMinutes()).as("minute %d", minute).isZero();
		}
		assertThat(a.summary().lastSuccess()).isPositive();
	}

	@Test
	void instanceThatFoundTheLockBusyIsNotOverdueWhenTheRecordIsLost() {
		Instance a = this.job.start(schedule("cron"));
		Instance b = this.job.start(schedule("cron"));
		this.job.runTime = Duration.ofMinutes(1);
		b.blocked = true;
		this.job.until(60);
		this.job.loseRecord();
		b.blocked = false;
		this.job.until(70);
		this.job.loseRecord();
		assertThat(a.overdueMinutes() + b.overdueMinutes()).isZero();
	}

	@ParameterizedTest
	@ValueSource(strings = { "cron", "trigger", "rate", "delay" })
	void newJobWhoseSecondLockIsAlwaysBusyIsOverdueUntilItRuns(String kind) {
		List<Instance> instances = List.of(this.job.start(schedule(kind)), this.job.startInCode(schedule(kind)));
		instances.forEach((instance) -> instance.busyLock = "stock");
		this.job.until(370);
		assertThat(instances).allSatisfy((instance) -> assertThat(instance.overdueMinutes()).isGreaterThan(120));
		instances.get(0).busyLock = null;
		this.job.until(430);
		assertThat(instances).allSatisfy((instance) -> assertThat(instance.overdueMinutes()).isZero());
	}

	@Test
	void instanceThatHoldsTheJobsLockWhileItWaitsForTheSecondOneExcusesNoRun() {
		Instance a = this.job.start(schedule("cron"));
		a.busyLock = "stock";
		this.job.until(70);
		a.busyLock = "job";
		this.job.until(190);
		assertThat(a.overdueMinutes()).isEqualTo(130);
	}

	@Test
	void longRunWithAFixedDelayIsNotOverdue() {
		this.job.runTime = Duration.ofHours(5);
		Instance a = this.job.start(schedule("delay"));
		Instance b = this.job.start(schedule("delay"));
		IntStream.range(0, 1000).forEach((minute) -> {
			this.job.until(minute);
			assertThat(a.overdueMinutes() + b.overdueMinutes()).as("minute %d", minute).isZero();
		});
	}

	@ParameterizedTest
	@ValueSource(strings = { "cron", "trigger", "rate" })
	void jobInCodeThatHangsIsOverdueFromItsNextDueTime(String kind) {
		Instance a = this.job.startInCode(schedule(kind));
		Instance b = this.job.startInCode(schedule(kind));
		this.job.until(200);
		this.job.runTime = SimulatedJob.FOR_EVER;
		this.job.until(299);
		assertThat(a.overdueMinutes() + b.overdueMinutes()).isZero();
		this.job.until(500);
		assertThat(a.overdueMinutes()).isEqualTo(200);
		assertThat(b.overdueMinutes()).isEqualTo(200);
	}

	@ParameterizedTest
	@ValueSource(strings = { "cron", "trigger", "rate", "delay" })
	void blockedSchedulerIsOverdueUnlessAnotherInstanceRunsTheJob(String kind) {
		Instance a = this.job.start(schedule(kind));
		this.job.until(200);
		a.blocked = true;
		this.job.until(250);
		assertThat(a.overdueMinutes()).isEqualTo(10);
		this.job.start(schedule(kind));
		this.job.until(440);
		assertThat(a.overdueMinutes()).isZero();
	}

	@Test
	void runThatWasMissedWhileNoInstanceRanIsOverdueByThePresentSchedule() {
		Instance a = this.job.start(cron("0 0 6 * * *"));
		this.job.until(400);
		a.kill();
		this.job.until(700);
		Instance changed = this.job.start(cron("0 0 8 * * *"));
		assertThat(changed.overdueMinutes()).isZero();
		changed.kill();
		this.job.until(24 * 60 + 370);
		assertThat(this.job.start(cron("0 0 6 * * *")).overdueMinutes()).isEqualTo(10);
		assertThat(this.job.start(cron("0 0 8 * * *")).overdueMinutes()).isZero();
	}

	@ParameterizedTest
	@ValueSource(strings = { "cron", "rate", "delay" })
	void taskThatOnlySometimesCallsTheJobIsNotOverdue(String kind) {
		AtomicBoolean once = new AtomicBoolean(true);
		Instance a = this.job.startInCode((registrar, call) -> schedule(kind).accept(registrar, () -> {
			if (once.getAndSet(false)) {
				call.run();
			}
		}));
		this.job.until(490);
		assertThat(a.summary().lastSuccess()).isPositive();
		assertThat(a.overdueMinutes()).isZero();
		a.blocked = true;
		this.job.until(550);
		assertThat(a.overdueMinutes()).isEqualTo(10);
	}

	@ParameterizedTest
	@ValueSource(strings = { "cron", "trigger", "rate", "delay" })
	void taskThatThrowsBeforeItsCallIsOverdueUntilTheJobRuns(String kind) {
		Instance a = this.job.startInCode(schedule(kind));
		this.job.until(200);
		this.job.taskThrows = true;
		this.job.until(370);
		assertThat(a.overdueMinutes()).isBetween(70.0, 130.0);
		Instance restarted = this.job.startInCode(schedule(kind));
		a.kill();
		this.job.until(620);
		assertThat(restarted.overdueMinutes()).as("on an instance that has never called the job").isGreaterThan(5);
		this.job.taskThrows = false;
		this.job.until(680);
		assertThat(restarted.overdueMinutes()).isZero();
	}

	@Test
	void taskThatThrowsOwesNoEarlierExecutionAndNoRunOfAnotherInstance() {
		AtomicBoolean calls = new AtomicBoolean(true);
		Instance a = this.job.startInCode((registrar, call) -> schedule("cron").accept(registrar, () -> {
			if (calls.get()) {
				call.run();
			}
		}));
		this.job.until(70);
		calls.set(false);
		this.job.until(290);
		assertThat(a.overdueMinutes()).isZero();
		calls.set(true);
		this.job.taskThrows = true;
		this.job.until(310);
		assertThat(a.overdueMinutes()).isEqualTo(10);
		this.job.start(schedule("cron"));
		this.job.until(370);
		assertThat(a.overdueMinutes()).as("when another instance has run the job").isZero();
	}

	@Test
	void jobWithoutAPlannedFiringIsNotOverdue() {
		Instance cancelled = this.job.start(schedule("cron"));
		Instance neverScheduled = this.job.start((registrar, call) -> {
		});
		this.job.until(70);
		cancelled.scheduler.entries.get(0).cancel(false);
		this.job.until(2000);
		assertThat(cancelled.overdueMinutes() + neverScheduled.overdueMinutes()).isZero();
	}

	@Test
	void taskThatAnExceptionHasEndedIsOverdue() {
		Instance a = this.job.start(schedule("cron"));
		this.job.until(70);
		a.scheduler.entries.get(0).completeExceptionally(new IllegalStateException("The trigger has failed"));
		this.job.until(130);
		assertThat(a.overdueMinutes()).isEqualTo(10);
	}

	@Test
	void failingKeyStaysKnownAmongAnyNumberOfOthers() {
		JobHistory known = new JobHistory("job", this.job.start(schedule("cron")).job, null);
		known.ofKey("job::failing").ended(1, true);
		IntStream.range(0, 3 * JobHistory.MAX_KEYS).forEach((i) -> known.ofKey("job::" + i));
		assertThat(known.histories()).hasSize(JobHistory.MAX_KEYS).extracting(KeyHistory::key).contains("job::failing");
	}

	@Test
	void triggerOfTheApplicationIsAskedOnlyByItsScheduler() {
		AtomicInteger asked = new AtomicInteger();
		Instance a = this.job.startInCode((registrar, call) -> registrar.addTriggerTask(call,
				(context) -> (asked.incrementAndGet() < 3) ? context.getClock().instant().plus(HOUR) : Instant.MAX));
		this.job.until(500);
		assertThat(a.overdueMinutes()).isZero();
		assertThat(asked).hasValue(3);
	}

	/**
	 * Return an hourly schedule. One with a fixed rate or delay begins after three hours.
	 */
	static BiConsumer<ScheduledTaskRegistrar, Runnable> schedule(String kind) {
		Trigger hourly = new CronTrigger("0 0 * * * *", ZoneOffset.UTC);
		return (registrar, call) -> {
			switch (kind) {
				case "cron" -> registrar.addTriggerTask(call, hourly);
				case "trigger" -> registrar.addTriggerTask(call, hourly::nextExecution);
				case "rate" -> registrar.addFixedRateTask(new FixedRateTask(call, HOUR, HOUR.multipliedBy(3)));
				default -> registrar.addFixedDelayTask(new FixedDelayTask(call, HOUR, HOUR.multipliedBy(3)));
			}
		};
	}

	private static BiConsumer<ScheduledTaskRegistrar, Runnable> cron(String expression) {
		return (registrar, call) -> registrar.addTriggerTask(call, new CronTrigger(expression, ZoneOffset.UTC));
	}

}
