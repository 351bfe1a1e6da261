package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.testsupport.CallStack;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests that the engine's background work goes on after an {@link Error}. They use the
 * real timer, because the simulated one lets an error fail the test.
 */
@Timeout(90)
@Tag("boot-neutral")
class BackgroundErrorsTests {

	private final AtomicBoolean failing = new AtomicBoolean();

	private final AtomicLong ahead = new AtomicLong();

	private final ControlledStore store = new ControlledStore();

	private final LockTemplate locks = new LockTemplate(this.store, LockSettings.defaults(), List.of(),
			new EngineRuntime(
					new LockClock(this::nanoTime, () -> System.currentTimeMillis() + this.ahead.get() / 1_000_000)));

	private final LockSpec spec = LockSpec.of("job").withTtl(Duration.ofHours(1)).withRenew(true);

	@AfterEach
	void stop() {
		this.store.release = Fate.PASS;
		this.locks.stop();
	}

	@Test
	void leaseIsStillRenewed() {
		try (LockLease lease = this.locks.acquire(this.spec)) {
			failOneSweepAndSkip(Duration.ofMinutes(30));
			Patience.await().until(() -> lease.remainingValidity().toMinutes() > 50);
		}
	}

	@Test
	@Tag("full")
	void holderStillLearnsOfALoss() {
		AtomicBoolean told = new AtomicBoolean();
		try (LockLease lease = this.locks.acquire(this.spec)) {
			lease.onLost((lost) -> told.set(true));
			failOneSweepAndSkip(Duration.ofHours(2));
			Patience.await().untilTrue(told);
		}
	}

	@Test
	@Tag("full")
	void failedReleaseIsStillRepeated() {
		LockLease lease = this.locks.acquire(this.spec);
		this.store.release = Fate.LOSE_REQUEST;
		this.store.afterRelease = () -> {
			if (CallStack.has(BackgroundReleases.class, "tick")) {
				this.store.release = (this.store.release == Fate.LOSE_REQUEST) ? Fate.CRASH : Fate.PASS;
			}
		};
		lease.release();
		Patience.await().until(() -> !this.locks.inspect(this.spec).held());
	}

	private void failOneSweepAndSkip(Duration time) {
		this.failing.set(true);
		Patience.await().untilFalse(this.failing);
		this.ahead.set(time.toNanos());
	}

	private long nanoTime() {
		if (CallStack.has(LeaseWatch.class, "visitAll") && this.failing.getAndSet(false)) {
			throw new InternalError("planned");
		}
		return System.nanoTime() + this.ahead.get();
	}

}
