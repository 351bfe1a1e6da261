package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Warnings;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyBoolean;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.spy;

/**
 * Tests for contenders that are closed while another thread starts them, or before the
 * store has replied.
 */
@Timeout(30)
class RequestDispatcherTests {

	private final ControlledStore store = new ControlledStore();

	private final LockTimer timer = new LockTimer("distributed-lock-timer");

	private final Warnings warnings = new Warnings(this.timer);

	private final ListenerNotifier listeners = new ListenerNotifier(List.of(), new LockClock(), this.warnings);

	private final StoreHealth health = new StoreHealth(this.timer, new LockClock(), this.listeners,
			() -> CompletableFuture.completedStage(null), 1_000_000_000L);

	private final EngineServices services = new EngineServices(this.store, LockSettings.defaults(),
			new EngineRuntime(new LockClock()), this.timer, new AsyncDeadlines(this.timer, new LockClock()),
			Runnable::run, OwnerIds.create("test"), this.listeners, this.health, this.warnings);

	private final RequestDispatcher dispatcher = new RequestDispatcher(this.services,
			new BackgroundReleases(this.services), IgnoringListener::new);

	private final QueueKey queueKey = QueueKey.of(LockSpec.of("k"), LockSettings.defaults());

	@AfterEach
	void stop() {
		this.timer.stop();
	}

	@Test
	void contenderClosedBeforeItsStartNeverAsks() {
		Contender contender = this.dispatcher.create(this.queueKey, Duration.ZERO);
		this.dispatcher.close(contender);
		this.dispatcher.start(contender);
		assertThat(this.store.acquisitions).isEmpty();
		assertIsForgotten(contender);
	}

	@Test
	void grantThatNoWaiterWantsIsReleased() {
		Contender contender = this.dispatcher.create(this.queueKey, Duration.ZERO);
		this.dispatcher.start(contender);
		assertThat(contender.isWon()).isTrue();
		assertThat(this.store.holder("k")).isNull();
		assertIsForgotten(contender);
	}

	@Test
	void refusedContenderIsReleasedAndForgotten() {
		this.store.acquire = Fate.REFUSE;
		Contender contender = this.dispatcher.create(this.queueKey, Duration.ZERO);
		this.dispatcher.start(contender);
		assertThat(this.store.releases).hasValue(1);
		assertIsForgotten(contender);
	}

	@Test
	void contenderClosedDuringItsStartLeavesNothingBehind() throws Exception {
		ExecutorService starter = Executors.newSingleThreadExecutor();
		try {
			for (int round = 0; round < 1000; round++) {
				Contender contender = this.dispatcher.create(this.queueKey, Duration.ZERO);
				AtomicBoolean go = new AtomicBoolean();
				Future<?> start = starter.submit(() -> {
					go.set(true);
					this.dispatcher.start(contender);
				});
				while (!go.get()) {
					Thread.yield();
				}
				this.dispatcher.close(contender);
				start.get(10, TimeUnit.SECONDS);
				assertIsForgotten(contender);
			}
		}
		finally {
			starter.shutdownNow();
		}
	}

	@Test
	void replyToAClosedContenderIsIgnored() {
		this.store.locks.acquire(new LeaseRequest("k", "other@host/1:random#1", Duration.ofMinutes(1)), false);
		this.store.acquire = Fate.LOSE_REQUEST;
		Contender contender = this.dispatcher.create(this.queueKey, Duration.ZERO);
		this.dispatcher.start(contender);
		this.store.acquire = Fate.DELAY_REPLY;
		this.dispatcher.ask(contender);
		this.dispatcher.close(contender);
		this.store.replyToAll();
		assertThat(contender.failure()).hasMessage("request lost");
		assertThat(contender.holder()).isNull();
	}

	@Test
	void contendersThatDoNotWaitGetNoPlaceInTheQueueWhenTheyAskAgain() {
		this.store.locks.acquire(new LeaseRequest("k", "other@host/1:random#1", Duration.ofMinutes(1)), false);
		this.store.acquire = Fate.DELAY_REPLY;
		for (int i = 0; i < 2; i++) {
			this.dispatcher.start(this.dispatcher.create(this.queueKey.alone(i + 1), Duration.ZERO));
		}
		// On the timer, so that both are due in one sweep
		this.timer.schedule(this.dispatcher::checkAll, 0);
		Awaitility.await().until(() -> this.store.acquisitions.size() >= 4 || !this.store.rechecks.isEmpty());
		assertThat(this.store.rechecks).isEmpty();
		assertThat(this.store.locks.inspect("k").toCompletableFuture().join().waiting()).isZero();
	}

	@Test
	void callerIsNeverToldThatItsOwnContenderHoldsTheLock() {
		MemoryLockStore slow = spy(new MemoryLockStore());
		willAnswer((call) -> CompletableFuture
			.completedFuture(new AcquireReply.Busy(call.<LeaseRequest>getArgument(0).owner(), Duration.ZERO, false)))
			.willCallRealMethod()
			.given(slow)
			.acquire(any(), anyBoolean());
		LockTemplate locks = new LockTemplate(slow, LockSettings.defaults());
		try {
			assertThat(locks.tryAcquire(LockSpec.of("k").withWaitTime(Duration.ZERO))).isPresent();
		}
		finally {
			locks.stop();
		}
	}

	@Test
	void waitingTimeInARequestIsNeverNegative() {
		Contender contender = this.dispatcher.create(this.queueKey, Duration.ZERO);
		contender.asks(100, 1000);
		contender.asks(50, 1000);
		assertThat(contender.latestRequest().waited()).isZero();
	}

	private void assertIsForgotten(Contender contender) {
		assertThat(this.dispatcher.find(contender.request().owner())).isNull();
		int asked = this.store.acquisitions.size();
		this.dispatcher.hinted(contender.request().owner());
		assertThat(this.store.acquisitions).as("requests of a closed contender").hasSize(asked);
	}

	private static final class IgnoringListener implements RequestDispatcher.Listener {

		@Override
		public boolean granted(Contender contender) {
			return false;
		}

		@Override
		public void requestEndedWithoutGrant(Contender contender) {
		}

		@Override
		public void refused(Contender contender, Throwable failure) {
		}

		@Override
		public boolean replyAfterGrant(Contender contender, boolean busy) {
			return false;
		}

	}

}
