package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a busy lock on a healthy store is never reported as a failure of the store.
 */
@Tag("full")
class BusyOrUnavailableTests {

	private final ControlledStore store = new ControlledStore();

	private final AtomicReference<Runnable> beforeGivingUp = new AtomicReference<>();

	private final LockTemplate locks = new LockTemplate(this.store, LockSettings.defaults(), List.of(),
			new EngineRuntime(new LockClock(this::nanoTime, System::currentTimeMillis)));

	/**
	 * The clock is the only collaborator between the last look of a waiter and its end.
	 */
	private long nanoTime() {
		if (StackWalker.getInstance()
			.walk((frames) -> frames.anyMatch((frame) -> frame.getMethodName().equals("endOverdue")))) {
			Optional.ofNullable(this.beforeGivingUp.getAndSet(null)).ifPresent(Runnable::run);
		}
		return System.nanoTime();
	}

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void lockIsBusyIfItsHolderLeavesWhileAWaiterGivesUp(boolean fair) {
		LockSpec spec = LockSpec.of("key").withFair(fair).withWaitTime(Duration.ofMillis(120));
		LockLease holder = this.locks.acquireAsync(spec).join();
		this.store.acquire = ControlledStore.Fate.DELAY_REQUEST;
		this.beforeGivingUp.set(holder::release);
		assertThat(this.locks.tryAcquire(spec)).isEmpty();
		assertThat(holder.isHeld()).isFalse();
		assertThat(this.locks.activity(0).outage()).isNull();
	}

}
