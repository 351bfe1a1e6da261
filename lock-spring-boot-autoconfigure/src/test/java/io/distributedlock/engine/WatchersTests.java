package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.pool.ConnectionPool;
import io.distributedlock.pool.HeldConnection;
import io.distributedlock.pool.ThreadConnections;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link Watchers}, with a watcher of pools that fails whenever it is called.
 */
@Timeout(60)
class WatchersTests {

	private static final LockSpec LOCK = LockSpec.of("stock").withWaitTime(Duration.ofMinutes(1));

	private final FailingConnections connections = new FailingConnections();

	@AutoClose("stop")
	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	@BeforeEach
	void start() {
		this.locks.setTransactionHooks(this.connections);
	}

	@Test
	void uncontendedCallReachesNoWatcher() {
		this.locks.acquire(LOCK).close();
		assertThat(this.connections.calls).hasValue(0);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void waiterReachesTheWatchersAndOutlastsTheirFailure(boolean heldElsewhere) {
		CompletableFuture<ReleaseOutcome> waiter;
		// Other settings make another queue, so only the store knows the holder
		try (LockLease lease = this.locks.acquire(heldElsewhere ? LOCK.withTtl(Duration.ofMinutes(1)) : LOCK)) {
			waiter = CompletableFuture.supplyAsync(() -> this.locks.acquire(LOCK).release(),
					(task) -> new Thread(task).start());
			Awaitility.await().until(() -> this.connections.calls.get() == 1 && this.locks.activity(1).waiting() == 1);
		}
		assertThat(waiter.join()).isEqualTo(ReleaseOutcome.RELEASED);
		assertThat(this.connections.calls).as("on arrival and after the grant").hasValue(2);
	}

	private static final class FailingConnections implements TransactionHooks, ThreadConnections {

		private final AtomicInteger calls = new AtomicInteger();

		@Override
		public @Nullable HeldConnection heldConnection() {
			this.calls.incrementAndGet();
			throw new IllegalStateException("The pool is closed");
		}

		@Override
		public @Nullable ConnectionPool neededPool() {
			return null;
		}

		@Override
		public void beforeAcquire(LockSpec spec) {
		}

		@Override
		public boolean postponeRelease(Runnable release) {
			return false;
		}

	}

}
