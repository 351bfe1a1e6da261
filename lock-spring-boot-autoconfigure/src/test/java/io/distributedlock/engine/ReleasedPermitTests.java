package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a released permit reaches the next waiter of its JVM without a hint. Hints
 * are lost and the clock stands still, so nothing else makes a waiter ask again.
 */
@Timeout(60)
class ReleasedPermitTests {

	private static final Duration TIMEOUT = Duration.ofSeconds(5);

	private static final LockSpec PERMIT = LockSpec.of("key")
		.withPermits(2)
		.withTtl(Duration.ofDays(1))
		.withWaitTime(Duration.ofHours(1));

	private final ControlledStore store = new ControlledStore();

	private final StoppableClock clock = new StoppableClock();

	private final LockTemplate locks = new LockTemplate(this.store, LockSettings.defaults(), List.of(),
			this.clock.forEngine());

	private LockLease held;

	@BeforeEach
	void takeAllPermits() {
		this.locks.start();
		this.clock.suspend();
		this.store.message = Fate.LOSE_REQUEST;
		this.held = arrive().join();
		arrive().join();
	}

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@Test
	void firstWaiterGetsItWithOneRequest() {
		CompletableFuture<LockLease> first = arrive();
		CompletableFuture<LockLease> second = arrive();
		this.store.acquisitions.clear();
		this.held.release();
		assertThat(first).succeedsWithin(TIMEOUT);
		assertThat(second).isNotDone();
		assertThat(this.store.acquisitions).hasSize(1);
	}

	@Test
	void inheritedPlaceComesFirst() {
		CompletableFuture<LockLease> leaving = arrive();
		CompletableFuture<LockLease> second = arrive();
		CompletableFuture<LockLease> heir = this.locks.acquireAsync(PERMIT.withWaitTime(Duration.ofMillis(100)));
		this.clock.step(Duration.ofMillis(80));
		leaving.cancel(true);
		this.held.release();
		assertThat(heir).succeedsWithin(TIMEOUT);
		assertThat(second).isNotDone();
	}

	@Test
	@Tag("full")
	void firstReplyIsNotAwaitedIfMoreCallersWaitThanThereArePermits() {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> first = arrive();
		arrive();
		arrive();
		this.store.acquire = Fate.PASS;
		this.held.release();
		assertThat(first).succeedsWithin(TIMEOUT);
	}

	@Test
	void requestThatMayStillSucceedIsNotRepeated() {
		this.store.acquire = Fate.DELAY_REQUEST;
		CompletableFuture<LockLease> next = arrive();
		this.store.acquisitions.clear();
		this.held.release();
		this.store.replyToAll();
		assertThat(next).succeedsWithin(TIMEOUT);
		assertThat(this.store.acquisitions).isEmpty();
	}

	private CompletableFuture<LockLease> arrive() {
		this.clock.step(Duration.ofMillis(1));
		return this.locks.acquireAsync(PERMIT);
	}

}
