package io.distributedlock.autoconfigure;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockClosedException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests that a closing application context releases no lock under code that still runs.
 */
@Timeout(60)
@Tag("internals")
class LockShutdownTests {

	private static final LockSpec SPEC = LockSpec.of("work");

	private final MemoryLockStore store = new MemoryLockStore();

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("spring.lifecycle.timeout-per-shutdown-phase=5m")
		.withBean(LockStore.class, () -> this.store);

	@Test
	void executorThatAwaitsItsTasksKeepsAndGetsLocks() {
		ThreadPoolTaskExecutor executor = new ThreadPoolTaskExecutor();
		executor.setWaitForTasksToCompleteOnShutdown(true);
		executor.setAwaitTerminationSeconds(60);
		this.contextRunner.withBean(ThreadPoolTaskExecutor.class, () -> executor).run((context) -> {
			LockOperations locks = context.getBean(LockOperations.class);
			Callable<Boolean> task = () -> locks.execute(SPEC, (lease) -> {
				Awaitility.await().until(executor.getThreadPoolExecutor()::isShutdown);
				return lease.isHeld() && isLocked();
			});
			List<Future<Boolean>> runningAndQueued = List.of(executor.submit(task), executor.submit(task));
			Awaitility.await().until(this::isLocked);
			context.close();
			assertThat(runningAndQueued).allSatisfy((held) -> assertThat(held.get()).isTrue());
			assertThat(isLocked()).isFalse();
		});
	}

	@Test
	void destroyMethodMayMakeTheFirstLockedCall() {
		AtomicReference<Work> work = new AtomicReference<>();
		AtomicBoolean held = new AtomicBoolean();
		this.contextRunner.withBean(Work.class)
			.withBean(DisposableBean.class, () -> () -> held.set(work.get().run(this::isLocked)))
			.run((context) -> work.set(context.getBean(Work.class)));
		assertThat(held).isTrue();
	}

	@Test
	@Tag("full")
	void plainThreadIsAwaitedAndItsLeaseRenewed() {
		this.contextRunner.run((context) -> {
			LockTemplate locks = context.getBean(LockTemplate.class);
			LockLease lease = locks.acquire(SPEC.withTtl(Duration.ofSeconds(3)));
			CompletableFuture<LockLease> waiter = locks.acquireAsync(SPEC.withWaitTime(Duration.ofMinutes(1)));
			CompletableFuture<Void> closed = CompletableFuture.runAsync(context::close);
			assertThatExceptionOfType(CompletionException.class).isThrownBy(waiter::join)
				.withCauseInstanceOf(LockClosedException.class);
			int renewals = locks.activity(1).holds().get(0).renewals();
			Awaitility.await().until(() -> locks.activity(1).holds().get(0).renewals() > renewals);
			assertThat(locks.execute(LockSpec.of("inner"), LockLease::isHeld)).isTrue();
			assertThat(closed).isNotDone();
			assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
			closed.join();
		});
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	@Tag("full")
	void lockThatOutlastsTheTimeoutIsLostButNotFree(CapturedOutput output) {
		this.contextRunner.withPropertyValues("spring.lifecycle.timeout-per-shutdown-phase=50ms").run((context) -> {
			LockLease lease = context.getBean(LockOperations.class).acquireAsync(SPEC).join();
			context.close();
			assertThat(lease.isHeld()).isFalse();
			assertThat(isLocked()).isTrue();
			assertThat(output).containsPattern("The shutdown has not released lock .*withReleaseAtStop");
		});
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void leaseForTheLifeOfTheApplicationIsReleasedWithoutAWait(boolean detached) {
		this.contextRunner.withPropertyValues("spring.lifecycle.timeout-per-shutdown-phase=1m").run((context) -> {
			LockLease lease = context.getBean(LockOperations.class).acquire(SPEC.withReleaseAtStop(true));
			if (detached) {
				lease.detach();
			}
			assertThat(CompletableFuture.runAsync(context::close)).succeedsWithin(Duration.ofSeconds(30));
			assertThat(isLocked()).isFalse();
			assertThatExceptionOfType(LockLostException.class).isThrownBy(lease::ensureHeld)
				.withMessageContaining("the application has stopped");
		});
	}

	@Test
	void leaseThatWasLeftToExpireIsNotAwaited() {
		ExecutorService pool = Executors.newSingleThreadExecutor();
		try {
			this.contextRunner.run(
					(context) -> pool
						.submit(() -> context.getBean(LockOperations.class)
							.acquire(SPEC.withTtl(Duration.ofHours(1)).withRenew(false)))
						.get());
			assertThat(isLocked()).isTrue();
		}
		finally {
			pool.shutdown();
		}
	}

	@Test
	void detachedLeaseWithoutRenewalIsNotAwaited() {
		this.contextRunner.run((context) -> {
			context.getBean(LockOperations.class).acquire(SPEC.withTtl(Duration.ofHours(1)).withRenew(false)).detach();
			assertThat(CompletableFuture.runAsync(context::close)).succeedsWithin(Duration.ofSeconds(20));
		});
		assertThat(isLocked()).isTrue();
	}

	private boolean isLocked() {
		return this.store.inspect(SPEC.key()).toCompletableFuture().join().holder() != null;
	}

	static class Work {

		@DistributedLock(name = "work")
		boolean run(BooleanSupplier body) {
			return body.getAsBoolean();
		}

	}

}
