package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

import io.distributedlock.KeySpellings;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockMode;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * What locks with a former key do on every store. An earlier version is an instance that
 * takes the former key, or both keys, as ordinary locks.
 */
public abstract class AbstractFormerKeysContract extends AbstractTwoInstances {

	private static final Duration PATIENCE = Duration.ofSeconds(30);

	private LockSpec current;

	private LockSpec former;

	private LockSpec both;

	@BeforeEach
	void createSpecs() {
		this.current = this.spec.withKey("a-b-7").withWaitTime(PATIENCE);
		this.former = this.current.withKey("a\\-b-7");
		this.both = KeySpellings.add(this.current, List.of(this.former.key()));
	}

	@Test
	void callersOfAllVersionsExcludeEachOtherAndGetRisingTokens() throws Exception {
		List<Long> tokens = new CopyOnWriteArrayList<>();
		AtomicInteger inside = new AtomicInteger();
		List<Supplier<List<LockLease>>> callers = List.of(() -> List.of(this.here.acquire(this.both)),
				() -> List.of(this.here.acquire(this.both)), () -> List.of(this.there.acquire(this.both)),
				() -> List.of(this.there.acquire(this.former)),
				() -> List.of(this.there.acquire(this.current.withFair(true)),
						this.there.acquire(this.former.withFair(true))));
		List<Callable<Object>> tasks = callers.stream().<Callable<Object>>map((caller) -> () -> {
			for (int i = 0; i < 20; i++) {
				List<LockLease> leases = caller.get();
				try (LockLeases all = LockLeases.of(leases)) {
					assertThat(inside.incrementAndGet()).isOne();
					tokens.add(leases.get(leases.size() - 1).fencingToken());
					inside.decrementAndGet();
				}
			}
			return null;
		}).toList();
		for (Future<Object> task : this.threads.invokeAll(tasks)) {
			task.get();
		}
		assertThat(tokens).hasSize(100).isSorted().doesNotHaveDuplicates();
		awaitFree();
	}

	@Test
	void waiterForTheCurrentKeyLeavesTheFormerOneToItsHolder() {
		needs(Feature.QUEUE);
		try (LockLease first = this.there.acquire(this.current)) {
			CompletableFuture<LockLease> waiter = this.here.acquireAsync(this.both);
			soon().until(() -> state(this.current).waiting() == 1);
			this.there.acquire(this.former).release();
			assertThat(waiter).isNotDone();
			first.release();
			assertThat(waiter.join().release()).isEqualTo(ReleaseOutcome.RELEASED);
		}
	}

	@ParameterizedTest
	@ValueSource(ints = { 0, 50 })
	@Tag("full")
	void callerThatGivesUpHoldsNothing(int waitMillis) {
		try (LockLease old = this.there.acquire(this.former)) {
			assertThat(this.here.tryAcquire(this.both.withWaitTime(Duration.ofMillis(waitMillis)))).isEmpty();
			soon().until(() -> state(this.current).holder() == null && state(this.former).waiting() == 0);
		}
	}

	@Test
	void extensionAndMinHoldCoverBothKeys() {
		needs(Feature.KEEP);
		LockLease lease = this.here.acquire(this.both.withMinHold(Duration.ofSeconds(8)));
		assertThat(lease.extend(Duration.ofSeconds(25))).isTrue();
		assertThat(List.of(state(this.current), state(this.former)))
			.allMatch((state) -> state.remaining().getSeconds() > 10);
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		assertThat(List.of(state(this.current), state(this.former)))
			.allMatch((state) -> state.holder() != null && state.remaining().getSeconds() <= 8);
	}

	@Test
	void readersShareBothKeysWithEarlierVersions() {
		needs(Feature.SHARED_LOCKS);
		List<LockLease> readers = new ArrayList<>();
		readers.add(this.there.acquireAsync(this.former.withMode(LockMode.SHARED)).join());
		readers.add(this.here.acquireAsync(this.both.withMode(LockMode.SHARED)).join());
		readers.add(this.there.acquireAsync(this.both.withMode(LockMode.SHARED)).join());
		readers.remove(0).release();
		assertThat(this.there.tryAcquire(this.former.withWaitTime(Duration.ZERO))).isEmpty();
		LockLeases.of(readers).close();
		awaitFree();
	}

	@Test
	void forcedReleaseOnAnotherInstanceFreesBothKeysWithoutTheHolder() {
		this.here.acquire(this.both.withMinHold(Duration.ofSeconds(20))).release();
		assertThat(force(this.current).holder()).isNotNull();
		assertThat(state(this.current).holder()).isNull();
		assertThat(state(this.former).holder()).isNull();
	}

	@Test
	void stateShowsTheFencingTokensOfTheHolder() {
		// Without a wait time, the keys are granted one after the other
		try (LockLease lease = this.here.acquire(this.both.withWaitTime(Duration.ZERO))) {
			long last = lease.fencingToken() + LockStore.TOKENS_PER_GRANT - 1;
			assertThat(this.there.state(this.current.key()).toCompletableFuture().join().fencingToken())
				.isEqualTo(last);
			assertThat(force(this.current).fencingToken()).isEqualTo(last);
		}
	}

	@Test
	void holderReleasesTheCurrentKeyAfterTheFormerOneWasForced() {
		try (LockLease lease = this.here.acquire(this.both)) {
			force(this.former);
			awaitFree();
			soon().until(() -> !lease.isHeld());
		}
	}

	@Test
	void instanceThatWasRefusedShowsAndFreesTheLockOfAnEarlierVersion() {
		try (LockLease old = this.here.acquire(this.former)) {
			assertThat(this.there.tryAcquire(this.both.withWaitTime(Duration.ZERO))).isEmpty();
			soon().until(() -> state(this.current).holder() == null);
			assertThat(this.there.inspect(this.current).held()).isTrue();
			assertThat(force(this.current).key()).isEqualTo(this.current.key());
			assertThat(state(this.former).holder()).isNull();
		}
	}

	private LockState force(LockSpec lock) {
		return this.there.forceRelease(lock.key()).toCompletableFuture().join();
	}

	private void awaitFree() {
		soon().until(() -> state(this.current).holder() == null && state(this.former).holder() == null);
	}

	private LockState state(LockSpec lock) {
		return this.there.store().inspect(lock.key()).toCompletableFuture().join();
	}

}
