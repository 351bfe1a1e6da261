package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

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

	private final ControlledStore store = new ControlledStore();

	private final StoppableClock clock = new StoppableClock();

	private final List<Waiter> waiters = new CopyOnWriteArrayList<>();

	private final LockListener arrivals = new LockListener() {

		@Override
		public void acquiring(LockAttempt attempt) {
			SharedTokenOrderTests.this.waiters.add((Waiter) attempt);
		}

	};

	private final LockTemplate locks = new LockTemplate(this.store, LockSettings.defaults(), List.of(this.arrivals),
			this.clock.forEngine());

	@BeforeEach
	void start() {
		this.locks.start();
		this.clock.suspend();
	}

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@Test
	void grantUnderWayIsNotInheritedByALaterCaller() {
		CompletableFuture<LockLease> first = grantAllPermitsWithoutReply();
		long between = tokenOfAnotherHolder();
		CompletableFuture<LockLease> later = this.locks.acquireAsync(PERMIT);
		this.clock.step(Duration.ofMinutes(59));
		first.cancel(true);
		this.store.replyToAll();
		assertThat(later.join().fencingToken()).isGreaterThan(between);
	}

	@Test
	void grantThatMeetsACancellationDoesNotGoToALaterCaller() {
		grantAllPermitsWithoutReply();
		long between = tokenOfAnotherHolder();
		CompletableFuture<LockLease> later = this.locks.acquireAsync(PERMIT);
		// A cancellation claims its waiter before it takes it out of the queue
		assertThat(this.waiters.subList(0, 2)).allMatch(Waiter::claim);
		this.store.replyToAll();
		assertThat(later.join().fencingToken()).isGreaterThan(between);
	}

	@Test
	@Tag("full")
	void placeIsInheritedByACallerThatArrivedBeforeTheGrantedRequest() {
		LockLease writer = this.locks.acquire(PERMIT.withPermits(1));
		CompletableFuture<LockLease> first = this.locks.acquireAsync(PERMIT);
		this.locks.acquireAsync(PERMIT);
		this.clock.step(Duration.ofMillis(1));
		CompletableFuture<LockLease> heir = this.locks.acquireAsync(PERMIT);
		this.store.acquire = Fate.DELAY_REPLY;
		this.clock.step(Duration.ofMinutes(59));
		Contender place = this.waiters.get(1).contender();
		writer.release();
		await().until(() -> !place.hasReply());
		first.cancel(true);
		assertThat(place.waiter()).isSameAs(this.waiters.get(3));
		await().until(() -> {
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
		this.clock.step(Duration.ofMillis(1));
		return first;
	}

	private long tokenOfAnotherHolder() {
		return this.locks.execute(PERMIT.withPermits(3), LockLease::fencingToken);
	}

}
