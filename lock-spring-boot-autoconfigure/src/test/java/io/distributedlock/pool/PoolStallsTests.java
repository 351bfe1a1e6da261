package io.distributedlock.pool;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;

import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.engine.TransactionHooks;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.testsupport.OwnLog;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for a waiter whose connection is idle, as with open-in-view, while the holder
 * queues for one.
 */
@Timeout(60)
class PoolStallsTests {

	private static final LockSpec LOCK = LockSpec.of("stock").withWaitTime(Duration.ofMinutes(1));

	@RegisterExtension
	private final OwnLog log = new OwnLog();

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
		assertThat(warningsOfReturn()).singleElement()
			.asString()
			.contains("open-in-view", "another tenant's", "whenever a connection is taken");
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
		assertThat(warningsOfReturn()).isEmpty();
	}

	@Test
	@Tag("full")
	void furtherReturnedConnectionsCauseNoWarning() throws Exception {
		Semaphore returned = new Semaphore(0);
		stallPool(returned::release);
		for (int i = 0; i < 2; i++) {
			try (LockLease lease = holdWhileAnotherWaits()) {
				returned.acquire();
			}
			this.call.get();
		}
		this.locks.stop();
		assertThat(warningsOfReturn()).hasSize(1);
	}

	@Test
	@Tag("full")
	void waiterThatKeepsItsConnectionCausesNoWarning() throws Exception {
		CountDownLatch looked = new CountDownLatch(1);
		stallPool(mock(Runnable.class));
		given(this.pool.isUsedUpBy(1)).will((invocation) -> {
			looked.countDown();
			return false;
		});
		try (LockLease lease = holdWhileAnotherWaits()) {
			looked.await();
		}
		this.call.get();
		assertThat(warningsOfReturn()).isEmpty();
	}

	private List<String> warningsOfReturn() {
		return this.log.warnings().stream().filter((warning) -> warning.contains("idle connection")).toList();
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
