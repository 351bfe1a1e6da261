package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the limit of the waiters of a lock.
 */
@Tag("full")
@Tag("boot-neutral")
class FullQueueIntegrationTests {

	private static final LockSpec SPEC = LockSpec.of("key").withWaitTime(Duration.ofHours(1));

	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@Test
	void fullQueueTurnsCallersAwayButNotThoseOfOtherLocks() {
		this.locks.acquire(SPEC);
		List<CompletableFuture<LockLease>> waiters = Stream.generate(() -> this.locks.acquireAsync(SPEC))
			.limit(100_000)
			.toList();
		assertThat(this.locks.tryAcquireAsync(SPEC)).isCompletedWithValue(Optional.empty());
		assertThat(this.locks.tryAcquire(SPEC.withKey("other"))).isPresent();
		waiters.get(0).cancel(true);
		assertThat(this.locks.tryAcquireAsync(SPEC)).isNotDone();
	}

}
