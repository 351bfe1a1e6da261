package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a caller gets no permit that was granted before its arrival, as other
 * holders may have had higher fencing tokens since.
 */
@Timeout(60)
class SharedTokenOrderTests {

	private static final LockSpec PERMIT = LockSpec.of("key")
		.withPermits(2)
		.withTtl(Duration.ofDays(1))
		.withWaitTime(Duration.ofHours(1));

	private final List<Waiter> waiters = new CopyOnWriteArrayList<>();

	private final LockListener arrivals = new LockListener() {

		@Override
		public void acquiring(LockAttempt attempt) {
			SharedTokenOrderTests.this.waiters.add((Waiter) attempt);
		}

	};

	private final SimulatedLocks world = new SimulatedLocks(LockSettings.defaults(), this.arrivals);

	private final ControlledStore store = this.world.store;

	private final LockTemplate locks = this.world.template;

	@AfterEach
	void stop() {
		this.world.close();
	}

	@Test
	void grantUnderWayIsNotInheritedByALaterCaller() {
		CompletableFuture<LockLease> first = grantAllPermitsWithoutReply();
		long between = tokenOfAnotherHolder();
		CompletableFuture<LockLease> later = this.locks.acquireAsync(PERMIT);
		this.world.pause(59 * 60);
		first.cancel(true);
		this.store.replyToAll();
		assertThat(this.world.result(later).fencingToken()).isGreaterThan(between);
	}

	@Test
	void grantThatMeetsACancellationDoesNotGoToALaterCaller() {
		grantAllPermitsWithoutReply();
		long between = tokenOfAnotherHolder();
		CompletableFuture<LockLease> later = this.locks.acquireAsync(PERMIT);
		// A cancellation claims its waiter before it takes it out of the queue
		assertThat(this.waiters.subList(0, 2)).allMatch(Waiter::claim);
		this.store.replyToAll();
		assertThat(this.world.result(later).fencingToken()).isGreaterThan(between);
	}

	@Test
	void placeIsInheritedByACallerThatArrivedBeforeTheGrantedRequest() {
		LockLease writer = this.locks.acquire(PERMIT.withPermits(1));
		CompletableFuture<LockLease> first = this.locks.acquireAsync(PERMIT);
		this.locks.acquireAsync(PERMIT);
		this.world.pass(Duration.ofMillis(1));
		CompletableFuture<LockLease> heir = this.locks.acquireAsync(PERMIT);
		this.store.acquire = Fate.DELAY_REPLY;
		this.world.pause(59 * 60);
		Contender place = this.waiters.get(1).contender();
		writer.release();
		this.world.await(() -> !place.hasReply());
		first.cancel(true);
		assertThat(place.waiter()).isSameAs(this.waiters.get(3));
		this.world.await(() -> {
			this.store.replyToAll();
			return heir.isDone();
		});
		assertThat(heir.join().isHeld()).isTrue();
	}

	private CompletableFuture<LockLease> grantAllPermitsWithoutReply() {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> first = this.locks.acquireAsync(PERMIT);
		this.locks.acquireAsync(PERMIT).thenAccept(LockLease::release);
		this.store.acquire = Fate.PASS;
		this.world.pass(Duration.ofMillis(1));
		return first;
	}

	private long tokenOfAnotherHolder() {
		return this.locks.execute(PERMIT.withPermits(3), LockLease::fencingToken);
	}

}
