package io.distributedlock.internal;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

import io.distributedlock.engine.SimulatedTime;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.timeout;

@Timeout(30)
class SweepTests {

	private final LockTimer timer = new LockTimer("distributed-lock-timer");

	private final Semaphore runs = new Semaphore(0);

	private final Sweep sweep = new Sweep(this.timer, System::nanoTime, this.runs::release);

	@AfterEach
	void stop() {
		this.timer.stop();
	}

	@Test
	void earlierPlanCancelsTheLaterOne() {
		Sweep sweep = new Sweep(this.timer, System::nanoTime, () -> {
		});
		sweep.by(System.nanoTime() + Duration.ofHours(2).toNanos());
		sweep.by(System.nanoTime() + Duration.ofHours(1).toNanos());
		assertThat(this.timer).extracting("executor.queue", InstanceOfAssertFactories.COLLECTION).hasSize(1);
	}

	@Test
	@Tag("full")
	void runThatIsDueAtOnceDoesNotPreventLaterRuns() throws Exception {
		for (int i = 0; i < 20_000; i++) {
			this.sweep.by(System.nanoTime());
			assertThat(this.runs.tryAcquire(5, TimeUnit.SECONDS)).as("run %d", i).isTrue();
		}
	}

	@Test
	void sweepRunsOnceAtTheEarliestOfSeveralTimes() {
		SimulatedTime time = new SimulatedTime();
		List<Duration> times = new ArrayList<>();
		Sweep simulated = new Sweep(time.timer(), time::nanoTime, () -> times.add(Duration.ofNanos(time.nanoTime())));
		simulated.by(Duration.ofMillis(1600).toNanos());
		simulated.by(Duration.ofMillis(100).toNanos());
		simulated.by(Duration.ofMillis(1300).toNanos());
		time.pass(Duration.ofSeconds(5));
		assertThat(times).containsExactly(Duration.ofMillis(100));
	}

	@Test
	void replacedRunThatStillStartsDoesNotCancelTheNewOne() {
		CountDownLatch timerIsFree = new CountDownLatch(1);
		AtomicReference<Thread> timerThread = new AtomicReference<>();
		this.timer.schedule(() -> {
			timerThread.set(Thread.currentThread());
			await(timerIsFree);
		}, 0);
		AtomicReference<LongSupplier> clock = new AtomicReference<>(() -> 2);
		Sweep replaced = new Sweep(this.timer, () -> clock.get().getAsLong(), this.runs::release);
		replaced.by(2);
		clock.set(() -> {
			timerIsFree.countDown();
			Awaitility.await().until(() -> isInSweep(timerThread.get()));
			return 1 - Duration.ofHours(1).toNanos();
		});
		replaced.by(1);
		clock.set(() -> 3);
		awaitRunsThatAreDue();
		replaced.by(3);
		awaitRunsThatAreDue();
		assertThat(this.runs.availablePermits()).as("runs before the one that is planned").isZero();
	}

	private static boolean isInSweep(Thread thread) {
		return Arrays.stream(thread.getStackTrace())
			.anyMatch((frame) -> frame.getClassName().equals(Sweep.class.getName()));
	}

	private void awaitRunsThatAreDue() {
		CountDownLatch done = new CountDownLatch(1);
		this.timer.schedule(done::countDown, 0);
		await(done);
	}

	private static void await(CountDownLatch latch) {
		try {
			assertThat(latch.await(10, TimeUnit.SECONDS)).isTrue();
		}
		catch (InterruptedException ex) {
			throw new IllegalStateException(ex);
		}
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void failedRunIsRepeatedAfterAPauseAndLoggedOnce(CapturedOutput output) {
		Runnable action = mock();
		willThrow(new InternalError("first run"), new IllegalStateException("second run")).willDoNothing()
			.given(action)
			.run();
		long start = System.nanoTime();
		new Sweep(this.timer, System::nanoTime, action).by(start);
		then(action).should(timeout(10_000).times(3)).run();
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(500));
		assertThat(output).contains("first run").doesNotContain("second run");
		awaitRunsThatAreDue();
		assertThat(this.timer).extracting("executor.queue", InstanceOfAssertFactories.COLLECTION).isEmpty();
	}

	@Test
	void runIsRepeatedEvenIfItsErrorCannotBeLogged() {
		AtomicInteger count = new AtomicInteger();
		new Sweep(this.timer, System::nanoTime, () -> {
			if (count.incrementAndGet() == 1) {
				throw new InternalError() {

					@Override
					public String getMessage() {
						throw new InternalError("no memory for the log");
					}

				};
			}
		}).by(System.nanoTime());
		Awaitility.await().until(() -> count.get() == 2);
	}

	@Test
	void onlyTheLatestOfSeveralFailedRunsIsRepeated() {
		Sweep failing = new Sweep(this.timer, System::nanoTime, () -> {
			throw new InternalError("each run");
		});
		for (int i = 0; i < 3; i++) {
			failing.by(System.nanoTime());
			awaitRunsThatAreDue();
		}
		Awaitility.await()
			.untilAsserted(
					() -> assertThat(this.timer).extracting("executor.queue", InstanceOfAssertFactories.COLLECTION)
						.hasSize(1));
	}

	@Test
	void planStaysIfAnEarlierOneCannotBeMade() {
		SimulatedTime time = new SimulatedTime();
		LockTimer failing = spy(time.timer());
		Sweep simulated = new Sweep(failing, time::nanoTime, this.runs::release);
		simulated.by(2);
		willThrow(new InternalError()).given(failing).schedule(any(), anyLong());
		assertThatExceptionOfType(InternalError.class).isThrownBy(() -> simulated.by(1));
		time.pass(Duration.ofSeconds(1));
		assertThat(this.runs.availablePermits()).isOne();
	}

}
