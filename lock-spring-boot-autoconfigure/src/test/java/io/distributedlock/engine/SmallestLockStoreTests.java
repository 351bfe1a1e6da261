package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * What a store with only the four required methods does in place of a queue, messages and
 * {@code keep}. {@link SmallestLockStoreContractTests} test the rest.
 */
class SmallestLockStoreTests {

	private static final LockSpec SPEC = LockSpec.of("k");

	private final SmallestLockStore store = new SmallestLockStore();

	private final LockTemplate here = new LockTemplate(this.store, LockSettings.defaults());

	private final LockTemplate there = new LockTemplate(this.store, LockSettings.defaults());

	@BeforeEach
	void start() {
		this.here.start();
		this.there.start();
	}

	@AfterEach
	void stop() {
		this.here.stop();
		this.there.stop();
	}

	@Test
	@Tag("full")
	void waitersOfTwoInstancesGetTheLockOneAfterTheOther() throws Exception {
		LockLease held = this.here.acquire(SPEC);
		CompletableFuture<LockLease> first = this.there.acquireAsync(SPEC);
		CompletableFuture<LockLease> second = this.there.acquireAsync(SPEC.withFair(true));
		assertThat(this.there.tryAcquire(SPEC.withWaitTime(Duration.ofMillis(50)))).isEmpty();
		held.close();
		LockLease next = (LockLease) CompletableFuture.anyOf(first, second).get(5, TimeUnit.SECONDS);
		assertThat(first.isDone()).isNotEqualTo(second.isDone());
		assertThat(next.fencingToken()).isGreaterThan(held.fencingToken());
		next.close();
		CompletableFuture.allOf(first, second).get(5, TimeUnit.SECONDS);
	}

	@Test
	void lockCanBeReleasedByForce() {
		LockLease held = this.here.acquire(SPEC);
		assertThat(this.there.forceRelease("k").toCompletableFuture().join().holder()).isNotNull();
		this.there.acquire(SPEC).close();
		assertThat(held.isHeld()).as("the next renewal tells").isTrue();
	}

	@Test
	void lockWithAMinHoldStaysTakenForItsWholeTimeToLive() {
		this.here.acquire(SPEC.withTtl(Duration.ofHours(1)).withMinHold(Duration.ofMinutes(1))).close();
		assertThat(this.store.inspect("k").toCompletableFuture().join().remaining())
			.isGreaterThan(Duration.ofMinutes(50));
	}

}
