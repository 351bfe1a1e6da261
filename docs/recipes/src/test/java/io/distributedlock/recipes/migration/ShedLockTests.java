package io.distributedlock.recipes.migration;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.test.Simulation;
import io.distributedlock.test.TestLocks;
import io.distributedlock.test.TestLocksExtension;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests the manual's replacements for the API of ShedLock.
 */
@Tag("boot-neutral")
@ExtendWith(TestLocksExtension.class)
class ShedLockTests {

	private final LockConfiguration configuration = new LockConfiguration(Instant.now(), "refresh",
			Duration.ofMinutes(10), Duration.ZERO);

	private final AtomicBoolean oldLock = new AtomicBoolean();

	private final LockingTaskExecutor executor = new DefaultLockingTaskExecutor(
			(lock) -> this.oldLock.getAndSet(true) ? Optional.empty() : Optional.of(() -> this.oldLock.set(false)));

	private final AtomicInteger runs = new AtomicInteger();

	@Test
	void executorWithBothLocksExcludesTheLastAndTheNextRelease(TestLocks locks) {
		new Tokens(locks.operations(), this.executor).refresh(() -> {
			this.runs.incrementAndGet();
			CompletableFuture
				.runAsync(
						() -> this.executor.executeWithLock((Runnable) this.runs::incrementAndGet, this.configuration))
				.join();
			assertThat(locks.isHeld("refresh")).isTrue();
		}, this.configuration);
		assertThat(this.runs).hasValue(1);
		assertThat(locks.isHeld("refresh")).isFalse();
	}

	@Test
	void executorWithBothLocksSkipsWhileEitherLockIsBusy(TestLocks locks) {
		Tokens tokens = new Tokens(locks.operations(), this.executor);
		Simulation nextRelease = locks.holdElsewhere("refresh");
		tokens.refresh(this.runs::incrementAndGet, this.configuration);
		nextRelease.close();
		this.oldLock.set(true);
		tokens.refresh(this.runs::incrementAndGet, this.configuration);
		assertThat(this.runs).hasValue(0);
	}

	@Test
	void newLockLastsAtLeastAsLongAsTheOldOne(TestLocks locks) {
		LockConfiguration hourly = new LockConfiguration(Instant.now(), "refresh", Duration.ofHours(2),
				Duration.ofHours(1));
		Tokens tokens = new Tokens(locks.operations(), this.executor);
		tokens.refresh(this.runs::incrementAndGet, hourly);
		tokens.refresh(this.runs::incrementAndGet, hourly);
		assertThat(this.runs).hasValue(1);
	}

	@Test
	void assertionOfALockPassesInsideAnyTestLock(TestLocks locks) {
		assertThatIllegalStateException().isThrownBy(LockLease::ensureCurrent);
		String key = locks.operations().execute(LockSpec.of("test"), (lease) -> LockLease.ensureCurrent().key());
		assertThat(key).isEqualTo("test");
	}

}
