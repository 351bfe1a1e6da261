package io.distributedlock.job;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.DistributedLock;
import io.distributedlock.OnContention;
import io.distributedlock.ScheduledLock;
import io.distributedlock.job.SimulatedDeployment.Instance;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * When a job runs on instances that start one after another. Times are minutes after
 * 06:00.
 */
@Timeout(120)
@Tag("boot-neutral")
class SuccessiveInstancesTests {

	@AutoClose
	private final SimulatedDeployment world = new SimulatedDeployment();

	private final List<Integer> starts = new ArrayList<>();

	private Runnable body = () -> {
	};

	@ParameterizedTest
	@ValueSource(strings = { "delay=" + Long.MAX_VALUE, "delay=" + Integer.MAX_VALUE, "delay=3651d",
			"rate=" + Long.MAX_VALUE })
	void jobWithAnEndlessIntervalRunsAfterEachStart(String interval) {
		startAt(0, Interval.class, interval);
		startAt(1, Interval.class, interval);
		assertThat(this.starts).containsExactly(0, 1);
	}

	@Test
	void jobWithALongIntervalDoesNotRunAfterEachStart() {
		startAt(0, Interval.class, "delay=365d");
		startAt(1, Interval.class, "delay=365d");
		assertThat(this.starts).containsExactly(0);
	}

	@Test
	void minHoldLetsAJobWithAnEndlessIntervalRunOnceInADeployment() {
		for (int minute : List.of(0, 1, 10)) {
			startAt(minute, Interval.class, "delay=" + Long.MAX_VALUE, "distributed-lock.locks.job.min-hold=5m");
		}
		assertThat(this.starts).containsExactly(0, 10);
	}

	@Test
	void jobWithoutARecordRunsAfterEachStartIfItsOnlyIntervalIsEndless() {
		startAt(0, WithoutRecord.class, "cron=-");
		startAt(0, WithoutRecord.class, "cron=-");
		assertThat(this.starts).containsExactly(0, 0);
	}

	@Test
	void endlessIntervalDoesNotRepeatTheCronRunsOfAJobWithoutARecord() {
		startAt(-10, WithoutRecord.class, "cron=0 0 6 * * *");
		startAt(-5, WithoutRecord.class, "cron=0 0 6 * * *");
		this.world.until(1);
		assertThat(this.starts).containsExactly(-10, -5, 0);
	}

	@ParameterizedTest
	@ValueSource(ints = { 0, 20 })
	void delayFollowsARunWhoseEndTheStoreHasMissed(int runTime) {
		this.world.refusesOutcomes = true;
		this.body = () -> this.world.skipTo(runTime);
		startAt(0, Interval.class, "delay=10m");
		Instance other = startAt(runTime + 1, Interval.class, "delay=10m");
		assertThat(this.starts).containsExactly(0);
		assertThat(other.jobs().statuses().get(0).outcome()).isEqualTo("running");
	}

	@Test
	void runWhoseEndTheStoreHasMissedDoesNotCostTheNextOne() {
		this.world.refusesOutcomes = true;
		startAt(0, Interval.class, "delay=10m");
		this.world.until(10);
		assertThat(this.starts).containsExactly(0, 10);
	}

	@ParameterizedTest
	@CsvSource({ "0s, 2", "5s, 1" })
	void codeThatReadsNoRecordRepeatsARunUnlessTheJobHasAMinHold(String minHold, int runs) {
		startAt(-1, Daily.class, "min-hold=" + minHold);
		startAt(-1, DailyWithPlainLock.class);
		this.world.until(1);
		assertThat(this.starts).hasSize(runs);
	}

	private Instance startAt(int minute, Class<?> work, String... properties) {
		this.world.skipTo(minute);
		Instance instance = this.world.add(properties);
		Runnable run = () -> {
			this.starts.add(this.world.minute());
			this.body.run();
		};
		instance.context.registerBean(work, run);
		// Spring takes the start of a fixed delay from the clock of the registrar's
		// scheduler
		instance.context.registerBean(SchedulingConfigurer.class,
				() -> (registrar) -> registrar.setTaskScheduler(instance.scheduler));
		instance.context.refresh();
		instance.act();
		return instance;
	}

	static class Interval {

		private final Runnable body;

		Interval(Runnable body) {
			this.body = body;
		}

		@Scheduled(fixedDelayString = "${delay:}", fixedRateString = "${rate:}")
		@ScheduledLock(name = "job")
		void run() {
			this.body.run();
		}

	}

	static class WithoutRecord {

		private final Runnable body;

		WithoutRecord(Runnable body) {
			this.body = body;
		}

		@Scheduled(fixedDelay = Long.MAX_VALUE)
		@Scheduled(cron = "${cron}", zone = "UTC")
		@ScheduledLock(name = "job")
		@DistributedLock(name = "other", minHold = DistributedLock.BY_SCHEDULE, waitTime = "0",
				onContention = OnContention.SKIP)
		void run() {
			this.body.run();
		}

	}

	static class Daily {

		private final Runnable body;

		Daily(Runnable body) {
			this.body = body;
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "job", minHold = "${min-hold}")
		void run() {
			this.body.run();
		}

	}

	static class DailyWithPlainLock {

		private final Runnable body;

		DailyWithPlainLock(Runnable body) {
			this.body = body;
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@DistributedLock(name = "job", minHold = "5s", waitTime = "0", onContention = OnContention.SKIP)
		void run() {
			this.body.run();
		}

	}

}
