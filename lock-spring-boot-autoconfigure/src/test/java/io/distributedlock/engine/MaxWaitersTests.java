package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.LeaseRequest;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

/**
 * Tests for {@link LockSpec#withMaxWaiters}, and the default limit of the settings.
 */
@Timeout(30)
class MaxWaitersTests {

	private static final LockSpec KEY = LockSpec.of("key");

	private final ControlledStore store = new ControlledStore();

	private final ExecutorService threads = Executors.newCachedThreadPool();

	private final LockTemplate locks = new LockTemplate(this.store,
			new LockSettings("test", Duration.ofMinutes(1), Duration.ofMinutes(1), true, null, ReleaseMode.SYNC,
					Duration.ofSeconds(20), Duration.ofMillis(50), 32, null, true, 2));

	MaxWaitersTests() {
		this.locks.start();
	}

	@AfterEach
	void stop() {
		this.locks.stop();
		this.threads.shutdownNow();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void furtherCallerIsRefusedAndTheWaitersAreServed(boolean fair) {
		LockSpec spec = KEY.withFair(fair);
		LockLease holder = this.locks.acquireAsync(spec).join();
		List<CompletableFuture<LockLease>> waiters = call(2, spec);
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> this.locks.acquire(spec))
			.withMessageContainingAll("Lock 'key'", "'maxWaiters' is 2", "held by test@")
			.satisfies((ex) -> assertThat(ex.getStackTrace()).isEmpty());
		assertThat(this.locks.tryAcquire(spec)).isEmpty();
		this.locks.acquire(LockSpec.of("other")).close();
		holder.close();
		waiters.forEach((waiter) -> waiter.join().close());
	}

	@Test
	void callWithSeveralKeysNamesTheLimit() {
		holdElsewhere();
		assertThatExceptionOfType(LockNotAcquiredException.class)
			.isThrownBy(() -> this.locks.acquireAll(List.of(LockSpec.of("a"), KEY.withMaxWaiters(0))))
			.withMessageContaining("'maxWaiters' is 0");
	}

	@Test
	void limitOfZeroGrantsAFreeLockAndLetsItsHolderReenter() {
		LockSpec spec = KEY.withMaxWaiters(0);
		try (LockLease held = this.locks.acquire(spec); LockLease again = this.locks.acquire(spec)) {
			assertThat(this.locks.tryAcquireAsync(spec).join()).isEmpty();
		}
	}

	@Test
	void limitHoldsOnceTheStoreHasSaidThatTheLockIsBusy() {
		holdElsewhere();
		this.store.acquire = Fate.DELAY_REPLY;
		List<CompletableFuture<LockLease>> callers = call(5, KEY);
		this.store.replyToAll();
		soon().until(() -> callers.subList(2, 5).stream().allMatch(CompletableFuture::isCompletedExceptionally));
		assertThat(callers.subList(0, 2)).noneMatch(CompletableFuture::isDone);
	}

	@Test
	void readersOfAFreeLockAreNoWaiters() {
		this.store.acquire = Fate.DELAY_REPLY;
		List<CompletableFuture<LockLease>> readers = call(10, KEY.withMode(LockMode.SHARED));
		this.store.replyToAll();
		assertThat(readers).allMatch((reader) -> reader.join().isHeld());
	}

	@Test
	void holdersOfPermitsAreNoWaiters() {
		List<CompletableFuture<LockLease>> callers = call(6, KEY.withPermits(3));
		soon().until(callers.get(5)::isCompletedExceptionally);
		assertThat(callers.subList(0, 3)).allMatch((holder) -> holder.join().isHeld());
		assertThat(callers.subList(3, 5)).noneMatch(CompletableFuture::isDone);
	}

	@Test
	void waitersOfAKeyCountTogetherWhateverTheirOptions() {
		holdElsewhere();
		call(1, KEY.withMode(LockMode.SHARED));
		call(1, KEY.withTtl(Duration.ofSeconds(7)));
		assertThat(this.locks.tryAcquire(KEY)).isEmpty();
		assertThat(this.locks.activity(0).waiting()).isEqualTo(2);
	}

	@Test
	void exactlyTheLimitWaitsWhenCallersArriveTogether() throws Exception {
		LockLease holder = this.locks.acquire(KEY);
		CountDownLatch refused = new CountDownLatch(15);
		AtomicInteger served = new AtomicInteger();
		List<? extends Future<?>> callers = IntStream.range(0, 20)
			.mapToObj((i) -> this.threads
				.submit(() -> this.locks.tryAcquire(KEY.withMaxWaiters(5)).ifPresentOrElse((lease) -> {
					served.incrementAndGet();
					lease.close();
				}, refused::countDown)))
			.toList();
		assertThat(refused.await(20, TimeUnit.SECONDS)).isTrue();
		holder.close();
		for (Future<?> caller : callers) {
			caller.get();
		}
		assertThat(served).hasValue(5);
	}

	@Test
	void defaultLimitSparesAThreadThatWaitsWithoutEnd() throws Exception {
		LockLease holder = this.locks.acquire(KEY);
		call(2, KEY).forEach((waiter) -> waiter.thenAccept(LockLease::close).isDone());
		Future<?> endless = this.threads
			.submit(() -> this.locks.acquire(KEY.withWaitTime(LockSpec.MAX_DURATION)).close());
		soon().until(() -> this.locks.activity(0).waiting() == 3);
		holder.close();
		endless.get();
	}

	@Test
	void furtherCallerIsToldOfAnOutage() {
		this.locks.stop();
		this.store.startFailure = new LockStoreUnavailableException("connection refused", null);
		this.store.acquire = Fate.LOSE_REQUEST;
		this.locks.start();
		soon().until(() -> this.locks.activity(0).outage() != null);
		List<CompletableFuture<LockLease>> callers = call(4, KEY);
		assertThatExceptionOfType(CompletionException.class).isThrownBy(callers.get(3)::join)
			.havingCause()
			.isInstanceOf(LockStoreUnavailableException.class)
			.withMessageContainingAll("'maxWaiters' is 2", "connection refused");
		this.store.acquire = Fate.PASS;
		callers.subList(0, 3).forEach((waiter) -> waiter.join().close());
	}

	@Test
	void limitIsPartOfTheSpecificationAndNotNegative() {
		assertThat(KEY.withMaxWaiters(3)).isNotEqualTo(KEY).asString().contains("maxWaiters=3");
		assertThat(KEY.withMaxWaiters(3).withMaxWaiters(null)).isEqualTo(KEY);
		assertThatIllegalArgumentException().isThrownBy(() -> KEY.withMaxWaiters(-1)).withMessageContaining("-1");
	}

	private void holdElsewhere() {
		this.store.locks.acquire(new LeaseRequest("key", "another", Duration.ofMinutes(1)), false);
	}

	private List<CompletableFuture<LockLease>> call(int callers, LockSpec spec) {
		return IntStream.range(0, callers).mapToObj((i) -> this.locks.acquireAsync(spec)).toList();
	}

	private static ConditionFactory soon() {
		return Awaitility.await().pollInterval(Duration.ofMillis(5));
	}

}
