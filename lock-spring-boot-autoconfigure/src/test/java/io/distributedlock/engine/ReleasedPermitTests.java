package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a released permit reaches the next waiter of its JVM without a hint. Hints
 * are lost and the clock stands still, so nothing else makes a waiter ask again.
 */
@Timeout(60)
class ReleasedPermitTests {

	private static final LockSpec PERMIT = LockSpec.of("key")
		.withPermits(2)
		.withTtl(Duration.ofDays(1))
		.withWaitTime(Duration.ofHours(1));

	private final SimulatedLocks world = new SimulatedLocks(LockSettings.defaults());

	private final ControlledStore store = this.world.store;

	private final LockTemplate locks = this.world.template;

	private LockLease held;

	@BeforeEach
	void takeAllPermits() {
		this.store.message = Fate.LOSE_REQUEST;
		this.held = arrive().join();
		arrive().join();
	}

	@AfterEach
	void stop() {
		this.world.close();
	}

	@Test
	void firstWaiterGetsItWithOneRequest() {
		CompletableFuture<LockLease> first = arrive();
		CompletableFuture<LockLease> second = arrive();
		this.store.acquisitions.clear();
		this.held.release();
		assertThat(this.world.result(first).isHeld()).isTrue();
		assertThat(second).isNotDone();
		assertThat(this.store.acquisitions).hasSize(1);
	}

	@Test
	void inheritedPlaceComesFirst() {
		CompletableFuture<LockLease> leaving = arrive();
		CompletableFuture<LockLease> second = arrive();
		CompletableFuture<LockLease> heir = this.locks.acquireAsync(PERMIT.withWaitTime(Duration.ofMillis(100)));
		this.world.pass(Duration.ofMillis(80));
		leaving.cancel(true);
		this.held.release();
		assertThat(this.world.result(heir).isHeld()).isTrue();
		assertThat(second).isNotDone();
	}

	@Test
	void firstReplyIsNotAwaitedIfMoreCallersWaitThanThereArePermits() {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> first = arrive();
		arrive();
		arrive();
		this.store.acquire = Fate.PASS;
		this.held.release();
		assertThat(this.world.result(first).isHeld()).isTrue();
	}

	@Test
	void requestThatMayStillSucceedIsNotRepeated() {
		this.store.acquire = Fate.DELAY_REQUEST;
		CompletableFuture<LockLease> next = arrive();
		this.store.acquisitions.clear();
		this.held.release();
		this.store.replyToAll();
		assertThat(this.world.result(next).isHeld()).isTrue();
		assertThat(this.store.acquisitions).isEmpty();
	}

	private CompletableFuture<LockLease> arrive() {
		this.world.pass(Duration.ofMillis(1));
		return this.locks.acquireAsync(PERMIT);
	}

}
