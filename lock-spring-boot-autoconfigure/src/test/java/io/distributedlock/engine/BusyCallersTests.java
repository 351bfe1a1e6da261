package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for many asynchronous callers whose wait ends without the lock.
 */
@Tag("full")
class BusyCallersTests {

	@Test
	void grantDoesNotWaitForTheirDependentStages() {
		LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());
		LockSpec spec = LockSpec.of("key").withWaitTime(Duration.ofHours(1));
		Semaphore gate = new Semaphore(0);
		Thread test = Thread.currentThread();
		try {
			LockLease held = locks.acquire(spec);
			CompletableFuture<LockLease> next = locks.acquireAsync(spec);
			for (int i = 0; i < 500; i++) {
				CompletableFuture<?> unused = locks.tryAcquireAsync(spec.withWaitTime(Duration.ofMillis(50)))
					.thenRun(() -> {
						if (!test.equals(Thread.currentThread())) {
							gate.acquireUninterruptibly();
						}
					});
			}
			await().until(() -> gate.getQueueLength() >= 4 && locks.activity(2).waits().size() == 1);
			held.close();
			assertThat(next).succeedsWithin(Duration.ofSeconds(10));
		}
		finally {
			gate.release(500);
			locks.stop();
		}
	}

}
