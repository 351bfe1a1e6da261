package io.distributedlock.internal;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RunnableScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

import io.distributedlock.testsupport.ScarceThreads;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link LockTimer}.
 */
@Timeout(30)
class LockTimerTests {

	private final LockTimer timer = new LockTimer("distributed-lock-timer");

	private final CompletableFuture<Boolean> work = new CompletableFuture<>();

	private final AtomicBoolean ended = new AtomicBoolean();

	@Test
	void plannedTasksRunAlthoughTheThreadDiesAndCannotBeReplacedAtOnce() {
		ScarceThreads threads = new ScarceThreads();
		LockTimer dying = new LockTimer(threads);
		RunnableScheduledFuture<?> fatal = mock();
		willAnswer((call) -> {
			dying.schedule(() -> this.work.complete(true), 0);
			threads.refuseNext(2);
			throw new InternalError("outside of a task");
		}).given(fatal).run();
		ScheduledThreadPoolExecutor executor = (ScheduledThreadPoolExecutor) ReflectionTestUtils.getField(dying,
				"executor");
		executor.prestartCoreThread();
		executor.getQueue().add(fatal);
		assertThat(this.work).succeedsWithin(10, TimeUnit.SECONDS);
		dying.stop();
	}

	@Test
	void stopWaitsForTheRunningTask() throws InterruptedException {
		startTask();
		CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS, Runnable::run)
			.execute(() -> this.work.complete(true));
		this.timer.stop();
		assertThat(this.ended.get()).isTrue();
	}

	@Test
	@Tag("full")
	void stopReturnsEvenIfTheRunningTaskHangs() throws InterruptedException {
		startTask();
		this.timer.stop();
		assertThat(this.ended.get()).isFalse();
		this.work.complete(true);
	}

	@Test
	void limitEndsAFutureWhileTheApplicationBlocksTheTimerOfTheJdk() {
		CompletableFuture.delayedExecutor(0, TimeUnit.SECONDS, Runnable::run).execute(this.work::join);
		try {
			CompletableFuture<Throwable> failure = LockTimer.SHARED.limit(new CompletableFuture<>(), 1_000_000)
				.handle((result, thrown) -> thrown);
			assertThat(failure).succeedsWithin(10, TimeUnit.SECONDS).isInstanceOf(TimeoutException.class);
		}
		finally {
			this.work.complete(true);
		}
	}

	@Test
	void limitIsForgottenWhenTheFutureCompletes() {
		this.timer.limit(this.work, Long.MAX_VALUE).complete(true);
		assertThat(this.timer).extracting("executor.queue", InstanceOfAssertFactories.COLLECTION).isEmpty();
		this.timer.stop();
	}

	private void startTask() throws InterruptedException {
		CountDownLatch started = new CountDownLatch(1);
		this.timer.schedule(() -> {
			started.countDown();
			this.ended.set(this.work.join());
		}, 0);
		started.await();
	}

}
