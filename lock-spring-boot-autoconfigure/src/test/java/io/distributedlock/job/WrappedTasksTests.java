package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

import io.distributedlock.ScheduledLock;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.FixedDelayTask;
import org.springframework.scheduling.config.IntervalTask;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a company's starter that runs its code around each scheduled method.
 */
@Timeout(60)
@Tag("internals")
class WrappedTasksTests {

	@RegisterExtension
	final OwnLog log = new OwnLog();

	private final CompletableFuture<Optional<Instant>> dueTime = new CompletableFuture<>();

	@ParameterizedTest
	@ValueSource(classes = { Report.class, Loop.class })
	void warningNamesTheWrapperThatHidesTheDueTimes(Class<?> task) {
		run(task,
				(beans) -> beans.registerBean(SchedulingConfigurer.class,
						() -> (registrar) -> registrar.setFixedDelayTasksList(registrar.getFixedDelayTaskList()
							.stream()
							.<IntervalTask>map((each) -> new FixedDelayTask(new WithTenant(each.getRunnable()),
									each.getIntervalDuration(), each.getInitialDelayDuration()))
							.toList())));
		assertThat(this.dueTime.join()).isEmpty();
		assertThat(this.log.warnings()).filteredOn((warning) -> warning.contains("due times"))
			.singleElement()
			.asString()
			.contains("wrapped by " + WithTenant.class.getName(), "#a-wrapped-task")
			.doesNotContain("@Order", "Call it on the thread");
	}

	@ParameterizedTest
	@ValueSource(classes = { Report.class, Loop.class })
	void taskDecoratorKeepsTheDueTimes(Class<?> task) {
		run(task, (beans) -> beans.registerBean(ThreadPoolTaskScheduler.class, () -> {
			ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
			scheduler.setTaskDecorator(WithTenant::new);
			return scheduler;
		}));
		assertThat(this.dueTime.join()).isPresent();
		assertThat(this.log.warnings()).noneMatch((warning) -> warning.contains("due times"));
	}

	private void run(Class<?> task, Consumer<GenericApplicationContext> company) {
		try (GenericApplicationContext context = JobApplication.start((beans) -> {
			beans.registerBean(Work.class, () -> new Work(this.dueTime));
			beans.registerBean(task);
			company.accept(beans);
		}, "distributed-lock.store=memory")) {
			assertThat(context.isRunning()).isTrue();
			assertThat(this.dueTime).succeedsWithin(Duration.ofSeconds(50));
		}
	}

	record WithTenant(Runnable task) implements Runnable {

		@Override
		public void run() {
			this.task.run();
		}

	}

	static class Work {

		private final CompletableFuture<Optional<Instant>> dueTime;

		Work(CompletableFuture<Optional<Instant>> dueTime) {
			this.dueTime = dueTime;
		}

		@ScheduledLock(name = "billing", key = "#tenant")
		void bill(String tenant) {
			noteDueTime();
		}

		void noteDueTime() {
			this.dueTime.complete(DueTime.current());
		}

	}

	static class Report {

		private final Work work;

		Report(Work work) {
			this.work = work;
		}

		@Scheduled(fixedDelayString = "1h")
		@ScheduledLock(name = "report")
		void send() {
			this.work.noteDueTime();
		}

	}

	record Loop(Work work) {

		@Scheduled(fixedDelayString = "1h")
		void billAll() {
			this.work.bill("acme");
		}

	}

}
