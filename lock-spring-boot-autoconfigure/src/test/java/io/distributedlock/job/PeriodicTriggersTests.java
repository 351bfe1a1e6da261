package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.function.BiConsumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.ScheduledLock;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.TriggerContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.PeriodicTrigger;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the warning of {@link PeriodicTriggers}.
 */
class PeriodicTriggersTests {

	private static final Duration PERIOD = Duration.ofHours(1);

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private Instant now = Instant.parse("2026-12-01T00:00:00Z");

	@Test
	void warnsOnceOfEachJobThatEveryInstanceRuns() {
		fireTwice((registrar, work) -> {
			registrar.addTriggerTask(work::report, new PeriodicTrigger(PERIOD));
			List.of("a", "b").forEach((tenant) -> registrar.addTriggerTask(() -> work.bill(tenant), new FixedRate()));
			registrar.addTriggerTask(work::heldBriefly, new PeriodicTrigger(PERIOD));
		});
		assertThat(warnings()).satisfiesExactlyInAnyOrder(
				(warning) -> assertThat(warning).startsWith("Job 'report' ").contains("addFixedDelayTask"),
				(warning) -> assertThat(warning).startsWith("Job 'billing' ").contains("addFixedRateTask"),
				(warning) -> assertThat(warning).startsWith("Job 'brief' "));
	}

	@Test
	void doesNotWarnOfOtherSchedulesOrLocks() {
		fireTwice((registrar, work) -> {
			registrar.addFixedRateTask(() -> work.bill("rate"), PERIOD);
			registrar.addTriggerTask(() -> work.bill("cron"), new CronTrigger("@hourly"));
			registrar.addTriggerTask(() -> work.bill("aligned"), new OnTheHour());
			registrar.addTriggerTask(work::heldLong, new PeriodicTrigger(PERIOD));
			registrar.addTriggerTask(work::takeTurns, new PeriodicTrigger(PERIOD));
		});
		assertThat(warnings()).isEmpty();
	}

	private void fireTwice(BiConsumer<ScheduledTaskRegistrar, Work> tasks) {
		ManualScheduler scheduler = new ManualScheduler(() -> this.now);
		try (GenericApplicationContext context = JobApplication.start((beans) -> {
			beans.registerBean(ManualScheduler.class, () -> scheduler);
			beans.registerBean(Work.class);
			beans.registerBean(SchedulingConfigurer.class,
					() -> (registrar) -> tasks.accept(registrar, beans.getBean(Work.class)));
		}, "distributed-lock.store=memory")) {
			for (int i = 0; i < 2; i++) {
				context.getBean(ManualScheduler.class).entries.forEach((entry) -> {
					this.now = entry.due;
					entry.fire();
				});
			}
		}
	}

	private List<String> warnings() {
		return this.log.warnings().stream().filter((warning) -> warning.contains("PeriodicTrigger")).toList();
	}

	static class FixedRate extends PeriodicTrigger {

		FixedRate() {
			super(PERIOD);
			setFixedRate(true);
		}

	}

	static class OnTheHour extends PeriodicTrigger {

		OnTheHour() {
			super(PERIOD);
		}

		@Override
		public Instant nextExecution(TriggerContext context) {
			return context.getClock().instant().plus(PERIOD).truncatedTo(ChronoUnit.HOURS);
		}

	}

	static class Work {

		@Scheduled(cron = "-")
		@ScheduledLock(name = "report")
		void report() {
		}

		@ScheduledLock(name = "billing", key = "#p0")
		void bill(String tenant) {
		}

		@Scheduled(cron = "-")
		@ScheduledLock(name = "brief", minHold = "44m")
		void heldBriefly() {
		}

		@Scheduled(cron = "-")
		@ScheduledLock(name = "long", minHold = "45m")
		void heldLong() {
		}

		@DistributedLock(name = "turns")
		void takeTurns() {
		}

	}

}
