package io.distributedlock.autoconfigure;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.ScheduledLock;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.store.LockStore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.support.SimpleTriggerContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * Tests that a job with {@link ScheduledLock @ScheduledLock} runs once each time on three
 * instances whose clocks differ.
 */
@Timeout(60)
@Tag("full")
class ScheduledLockTests {

	private static final int TIMES = 20;

	private final List<Instant> runs = new ArrayList<>();

	private Instant now = Instant.parse("2026-12-01T05:59:30Z");

	@Test
	void jobRunsOnceEachTimeThoughTheClocksDiffer() {
		LockStore store = TimedMemoryLocks
			.create(() -> TimeUnit.SECONDS.toNanos(this.now.getEpochSecond()) + this.now.getNano());
		List<Schedule> instances = new ArrayList<>();
		try {
			for (long offset : new long[] { 0, 12_000, -14_000 }) {
				instances.add(start(store, Duration.ofMillis(offset)));
			}
			for (int i = 0; i < TIMES * instances.size(); i++) {
				instances.stream().min(Comparator.comparing(Schedule::next)).orElseThrow().run();
			}
		}
		finally {
			instances.forEach((instance) -> instance.context.close());
		}
		assertThat(this.runs).hasSize(TIMES).doesNotHaveDuplicates();
	}

	private Schedule start(LockStore store, Duration offset) {
		Schedule schedule = new Schedule(offset);

		schedule.context = new SpringApplicationBuilder(Instance.class).web(WebApplicationType.NONE)
			.initializers((GenericApplicationContext context) -> {
				context.registerBean(LockStore.class, () -> store);
				context.registerBean(Job.class, () -> new Job(() -> this.runs.add(schedule.due)));
				context.registerBean(ThreadPoolTaskScheduler.class, () -> schedule);
			})
			.run();
		return schedule;
	}

	@Configuration(proxyBeanMethods = false)
	@EnableScheduling
	@ImportAutoConfiguration(DistributedLockAutoConfiguration.class)
	static class Instance {

	}

	static class Job {

		private final Runnable body;

		Job(Runnable body) {
			this.body = body;
		}

		@Scheduled(cron = "0 0 6 1 * *")
		@ScheduledLock(name = "job")
		void run() {
			assertThat(LockLease.ensureCurrent().name()).isEqualTo("job");
			this.body.run();
		}

	}

	/**
	 * The schedule of one instance, which follows its own clock, but waits for no real
	 * time.
	 */
	private final class Schedule extends ThreadPoolTaskScheduler {

		private final transient SimpleTriggerContext times;

		private final Duration offset;

		private transient ConfigurableApplicationContext context = mock();

		private transient @Nullable Runnable task;

		private transient @Nullable Trigger trigger;

		/**
		 * For when the current run is scheduled by the clock of this instance.
		 */
		private Instant due = Instant.EPOCH;

		Schedule(Duration offset) {
			this.offset = offset;
			this.times = new SimpleTriggerContext(new Clock() {

				@Override
				public Instant instant() {
					return ScheduledLockTests.this.now.plus(offset);
				}

				@Override
				public ZoneId getZone() {
					return ZoneOffset.UTC;
				}

				@Override
				public Clock withZone(ZoneId zone) {
					throw new UnsupportedOperationException();
				}

			});
		}

		@Override
		public ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
			this.task = task;
			this.trigger = trigger;
			return mock();
		}

		/**
		 * Return when the next run begins by a right clock.
		 */
		private Instant next() {
			return this.trigger.nextExecution(this.times).minus(this.offset);
		}

		private void run() {
			ScheduledLockTests.this.now = next();
			this.due = this.times.getClock().instant();
			this.task.run();
			this.times.update(this.due, this.due, this.due);
		}

	}

}
