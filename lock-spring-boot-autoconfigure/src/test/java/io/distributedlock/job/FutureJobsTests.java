package io.distributedlock.job;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import io.distributedlock.LockLease;
import io.distributedlock.ScheduledLock;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for jobs that return an incomplete future. Scheduling is off: Spring schedules
 * such a job only as an {@code @Async Future}, which hides the future under test.
 */
class FutureJobsTests {

	private static final Duration TIMEOUT = Duration.ofSeconds(20);

	private final CompletableFuture<String> work = new CompletableFuture<>();

	private final Report report = new Report();

	@AutoClose
	private final GenericApplicationContext context = JobApplication.start((beans) -> {
		beans.registerBean(LockStore.class, () -> new MemoryLockStore());
		beans.registerBean(Report.class, () -> this.report);
		// By its type, because its name depends on the version of Spring
		beans.addBeanFactoryPostProcessor((factory) -> beans
			.removeBeanDefinition(factory.getBeanNamesForType(ScheduledAnnotationBeanPostProcessor.class)[0]));
	});

	@Test
	void callerSeesAFailureAfterTheRecordAndTheRelease() {
		CompletableFuture<String> result = call(this.work.thenApply(String::strip));
		IllegalStateException failure = new IllegalStateException("failed on purpose");
		this.work.completeExceptionally(failure);
		assertThat(result).failsWithin(TIMEOUT).withThrowableThat().withCause(failure);
		assertThat(this.report.lease.isHeld()).isFalse();
		assertThat(recordedException()).contains("IllegalStateException");
	}

	@Test
	void cancellationEndsTheWorkAndTheRun() {
		call(this.work).cancel(true);
		assertThat(this.work).isCancelled();
		await().until(() -> !this.report.lease.isHeld());
		assertThat(recordedException()).contains("CancellationException");
	}

	@Test
	void workThatCannotBeCancelledKeepsItsLock() {
		call(this.work.minimalCompletionStage()).cancel(true);
		assertThat(this.report.lease.isHeld()).isTrue();
		this.work.complete("done");
		await().until(() -> !this.report.lease.isHeld());
		assertThat(recordedException()).isNull();
	}

	private CompletableFuture<String> call(CompletionStage<String> stage) {
		this.report.stage = stage;
		return this.context.getBean(Report.class).write().toCompletableFuture();
	}

	private String recordedException() {
		return JobApplication.status(this.context, "report").exception();
	}

	static class Report {

		private CompletionStage<String> stage;

		private LockLease lease;

		@Scheduled(cron = "-")
		@ScheduledLock(name = "report")
		CompletionStage<String> write() {
			this.lease = LockLease.ensureCurrent();
			return this.stage;
		}

	}

}
