package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * All of {@link io.distributedlock.LockOperations} works with a store that has only the
 * four required methods.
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
	void holderThatAsksAgainGetsTheSameGrant() {
		LeaseRequest request = new LeaseRequest("k", "owner", Duration.ofSeconds(30));
		AcquireReply first = this.store.acquire(request, true).toCompletableFuture().join();
		assertThat(first).isInstanceOf(AcquireReply.Granted.class);
		assertThat(this.store.acquire(request, true)).isCompletedWithValue(first);
	}

	/**
	 * Keeps locks until they are released. Has no queue.
	 */
	private static final class SmallestLockStore implements LockStore {

		private final ConcurrentMap<String, Grant> grants = new ConcurrentHashMap<>();

		private final AtomicLong count = new AtomicLong();

		@Override
		public CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
			Grant grant = this.grants.computeIfAbsent(request.key(), (key) -> new Grant(request.owner(), request.ttl(),
					this.count.incrementAndGet() * TOKENS_PER_GRANT));
			return CompletableFuture
				.completedStage(grant.owner().equals(request.owner()) ? new AcquireReply.Granted(grant.fencingToken())
						: new AcquireReply.Busy(grant.owner(), grant.ttl(), false));
		}

		@Override
		public CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
			return CompletableFuture.completedStage(requests.stream()
				.map((request) -> isHolder(request) ? RenewReply.RENEWED : RenewReply.LOST)
				.toList());
		}

		@Override
		public CompletionStage<Boolean> release(LeaseRequest request) {
			return CompletableFuture.completedStage(isHolder(request) && this.grants.remove(request.key()) != null);
		}

		private boolean isHolder(LeaseRequest request) {
			Grant grant = this.grants.get(request.key());
			return grant != null && grant.owner().equals(request.owner());
		}

		@Override
		public CompletionStage<LockState> inspect(String key) {
			Grant grant = this.grants.get(key);
			return CompletableFuture.completedStage((grant != null) ? new LockState(key, grant.owner(), grant.ttl(), 0)
					: new LockState(key, null, Duration.ZERO, 0));
		}

		private record Grant(String owner, Duration ttl, long fencingToken) {

		}

	}

}
