package io.distributedlock.pool;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;

import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.engine.TransactionHooks;
import io.distributedlock.memory.MemoryLockStore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.mock;

/**
 * Tests for a waiter whose connection is idle, as with open-in-view, while the holder
 * queues for one.
 */
@Timeout(60)
class PoolStallsTests {

	private static final LockSpec LOCK = LockSpec.of("stock").withWaitTime(Duration.ofMinutes(1));

	@AutoClose("stop")
	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private final ConnectionPool pool = mock();

	private FutureTask<ReleaseOutcome> call;

	private Thread waiter;

	@Test
	void waiterReturnsItsConnectionOnItsOwnThreadAndKeepsWaiting() throws Exception {
		CompletableFuture<Thread> returnedBy = new CompletableFuture<>();
		try (LockLease lease = stall(() -> returnedBy.complete(Thread.currentThread()))) {
			assertThat(returnedBy.get()).isSameAs(this.waiter);
		}
		assertThat(this.call.get()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void waiterThatCannotReturnItsConnectionGivesWay() {
		IllegalStateException failure = new IllegalStateException("The connection is broken");
		try (LockLease lease = stall(() -> {
			throw failure;
		})) {
			assertThatException().isThrownBy(this.call::get)
				.havingCause()
				.isInstanceOf(ConnectionPoolStallException.class)
				.satisfies((stall) -> assertThat(stall).hasSuppressedException(failure));
		}
	}

	@Test
	@Tag("full")
	void waiterKeepsItsConnectionWhileAnotherWillComeBack() throws Exception {
		CountDownLatch looked = new CountDownLatch(1);
		Runnable giveBack = mock();
		stallPool(giveBack);
		given(this.pool.isUsedUpBy(1)).will((invocation) -> {
			looked.countDown();
			return false;
		});
		try (LockLease lease = holdWhileAnotherWaits()) {
			looked.await();
		}
		this.call.get();
		then(giveBack).shouldHaveNoInteractions();
	}

	private LockLease stall(Runnable giveBack) {
		stallPool(giveBack);
		return holdWhileAnotherWaits();
	}

	private void stallPool(Runnable giveBack) {
		given(this.pool.name()).willReturn("orders");
		given(this.pool.isExhausted()).willReturn(true);
		given(this.pool.isUsedUpBy(1)).willReturn(true);
		given(this.pool.isAwaitedBy(Thread.currentThread())).willReturn(true);
		this.locks.setTransactionHooks(new OneConnection(new HeldConnection(this.pool, 1, giveBack)));
	}

	private LockLease holdWhileAnotherWaits() {
		LockLease lease = this.locks.acquire(LOCK);
		this.call = new FutureTask<>(() -> this.locks.acquire(LOCK).release());
		this.waiter = new Thread(this.call);
		this.waiter.start();
		return lease;
	}

	private record OneConnection(HeldConnection heldConnection) implements TransactionHooks, ThreadConnections {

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
