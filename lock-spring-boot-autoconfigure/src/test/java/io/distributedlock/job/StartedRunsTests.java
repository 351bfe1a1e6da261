package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.ScheduledLock;
import io.distributedlock.job.SimulatedDeployment.PlannedFailure;
import io.distributedlock.testsupport.NeedsSpringBoot4;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.task.TaskDecorator;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * A run that {@link JobOperations} starts is executed like a scheduled one, on Spring's
 * real schedulers.
 */
@Timeout(120)
class StartedRunsTests {

	private static final Duration PATIENCE = Duration.ofMinutes(1);

	private final Map<String, Run> runs = new ConcurrentHashMap<>();

	private final List<Throwable> errors = new CopyOnWriteArrayList<>();

	private final AtomicInteger decorated = new AtomicInteger();

	private final CompletableFuture<Void> gate = new CompletableFuture<>();

	@AutoClose
	private GenericApplicationContext context;

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void everyKindOfJobRunsOnItsOwnSchedulerWithItsDueTime(boolean threadForEachTask) {
		JobOperations jobs = start(threadForEachTask);
		this.gate.complete(null);
		for (String name : List.of("plain", "async", "mono", "qualified", "failing")) {
			assertThat(jobs.start(name)).succeedsWithin(PATIENCE).isEqualTo(LeapDay.last());
			awaitOutcome(name, name.equals("failing") ? "failed" : "succeeded");
			assertThat(this.runs.get(name).dueTime()).as(name).isEqualTo(LeapDay.last());
		}
		assertThat(this.runs.get("plain").thread()).startsWith("jobs-");
		assertThat(this.runs.get("qualified").thread()).startsWith("other-");
		assertThat(this.decorated).hasValue(4);
		await().atMost(PATIENCE).until(() -> !this.errors.isEmpty());
		assertThat(this.errors).singleElement().isInstanceOf(PlannedFailure.class);
	}

	@Test
	void answerComesBeforeTheEndAndOnNoThreadOfTheJob() {
		JobOperations jobs = start(false);
		CompletableFuture<Void> blocker = new CompletableFuture<>();
		this.context.getBean("taskScheduler", ThreadPoolTaskScheduler.class).execute(blocker::join);
		List<String> threads = new CopyOnWriteArrayList<>();
		jobs.start("plain").thenRun(() -> threads.add(Thread.currentThread().getName()));
		blocker.complete(null);
		try {
			await().atMost(PATIENCE).until(() -> !threads.isEmpty());
			assertThat(threads.get(0)).startsWith("distributed-lock-completion-");
			awaitOutcome("plain", "running");
		}
		finally {
			this.gate.complete(null);
		}
	}

	@Test
	@NeedsSpringBoot4("@Retryable of Spring Framework 7")
	void retryableRepeatsAStartedRun() {
		assertThat(start(false).start("retryable")).succeedsWithin(PATIENCE);
		awaitOutcome("retryable", "succeeded");
		assertThat(this.runs.get("retryable").dueTime()).isEqualTo(LeapDay.last());
	}

	private void awaitOutcome(String name, String outcome) {
		await().atMost(PATIENCE)
			.pollInterval(Duration.ofMillis(5))
			.until(() -> JobApplication.status(this.context, name).outcome().equals(outcome));
	}

	private JobOperations start(boolean threadForEachTask) {
		this.context = JobApplication.start((beans) -> {
			beans.registerBean("taskScheduler", TaskScheduler.class, () -> scheduler(threadForEachTask));
			beans.registerBean("other", ThreadPoolTaskScheduler.class);
			beans.registerBean(Work.class, () -> new Work(this.runs, this.gate));
		}, "distributed-lock.store=memory");
		return this.context.getBean(JobOperations.class);
	}

	private TaskScheduler scheduler(boolean threadForEachTask) {
		TaskDecorator decorator = (task) -> () -> {
			this.decorated.incrementAndGet();
			task.run();
		};
		if (threadForEachTask) {
			SimpleAsyncTaskScheduler threads = new SimpleAsyncTaskScheduler();
			threads.setVirtualThreads(true);
			threads.setThreadNamePrefix("jobs-");
			threads.setTaskDecorator(decorator);
			threads.setErrorHandler(this.errors::add);
			return threads;
		}
		ThreadPoolTaskScheduler pool = new ThreadPoolTaskScheduler();
		pool.setThreadNamePrefix("jobs-");
		pool.setTaskDecorator(decorator);
		pool.setErrorHandler(this.errors::add);
		return pool;
	}

	private record Run(Instant dueTime, String thread) {

	}

	static class Work {

		private final Map<String, Run> runs;

		private final CompletableFuture<Void> gate;

		Work(Map<String, Run> runs, CompletableFuture<Void> gate) {
			this.runs = runs;
			this.gate = gate;
		}

		@Scheduled(cron = LeapDay.CRON, zone = "UTC")
		@ScheduledLock(name = "plain")
		void plain() {
			note("plain");
			this.gate.join();
		}

		@Async("other")
		@Scheduled(cron = LeapDay.CRON, zone = "UTC")
		@ScheduledLock(name = "async")
		void async() {
			note("async");
		}

		@Scheduled(cron = LeapDay.CRON, zone = "UTC")
		@ScheduledLock(name = "mono")
		Mono<Run> mono() {
			return Mono.deferContextual((context) -> Mono
				.justOrEmpty(this.runs.put("mono", new Run(context.get(DueTime.CONTEXT_KEY), ""))));
		}

		@Scheduled(cron = LeapDay.CRON, zone = "UTC", scheduler = "other")
		@ScheduledLock(name = "qualified")
		void qualified() {
			note("qualified");
		}

		@Scheduled(cron = LeapDay.CRON, zone = "UTC")
		@ScheduledLock(name = "failing")
		void failing() {
			note("failing");
			throw new PlannedFailure();
		}

		@Retryable(delay = 1)
		@Scheduled(cron = LeapDay.CRON, zone = "UTC")
		@ScheduledLock(name = "retryable", minHold = "1m")
		void retryable() {
			if (this.gate.complete(null)) {
				throw new PlannedFailure();
			}
			note("retryable");
		}

		private void note(String job) {
			this.runs.put(job, new Run(DueTime.current().orElseThrow(), Thread.currentThread().getName()));
		}

	}

}
