package io.distributedlock.interceptor.call;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.OnContention;
import io.distributedlock.OnLost;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.internal.Futures;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import org.springframework.core.NestedExceptionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests that a call ends, and leaves no lock behind, whatever wrapped locks throw.
 */
@Timeout(60)
class WrappedLocksTests {

	private static final Duration TIMEOUT = Duration.ofSeconds(10);

	private final TwoInstances instances = new TwoInstances();

	private final FaultyLocks locks = new FaultyLocks(this.instances.here);

	private final Orders orders = this.instances.proxy(new Orders(), () -> this.locks);

	private final CompletableFuture<String> work = new CompletableFuture<>();

	@AfterEach
	void stop() {
		this.instances.stop();
	}

	@Test
	void changedKeysFailAPublisherAndAreReleased() {
		this.locks.specs = (spec) -> spec.withKey(spec.key().replace("::", "acme-"));
		assertThat(failureOf(this.orders.mono(List.of("a"), Mono.just("paid")))).hasMessageContaining("'::acme-a'")
			.hasMessageContaining("'::a'")
			.hasMessageContainingAll("must not change the keys",
					"write the whole key in all code that takes this lock");
		assertThat(failureOf(this.orders.flux(List.of("b", "c"), Flux.just("paid")).next()))
			.isInstanceOf(IllegalStateException.class);
		awaitFree("acme-a", "acme-b", "acme-c");
	}

	@ParameterizedTest
	@ValueSource(strings = { "isHeld", "releaseAsync" })
	void resultOfAPublisherOutlivesAFailedRelease(String method) {
		this.locks.failingMethods.add(method);
		assertThat(this.orders.mono(List.of("a", "b"), Mono.just("paid")).toFuture()).succeedsWithin(TIMEOUT)
			.isEqualTo("paid");
		awaitFree("a", "b");
	}

	@Test
	void publisherGetsTheFailureOfItsNewLeases() {
		this.locks.failingMethods.add("key");
		assertIsTheFailure(failureOf(this.orders.mono(List.of("a", "b"), Mono.just("paid"))));
		awaitFree("a", "b");
	}

	@Test
	void failureOfALeaseThatIsEnteredAgainEndsTheOuterHold() {
		Mono<String> inner = Mono.defer(() -> {
			this.locks.failingMethods.add("isHeld");
			return this.orders.mono(List.of("a"), Mono.just("paid"));
		}).doOnError((failure) -> this.locks.failingMethods.clear());
		assertIsTheFailure(failureOf(this.orders.mono(List.of("a"), inner)));
		awaitFree("a");
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void failureToRequestALaterLockReleasesTheEarlierOne(boolean nested) {
		this.locks.failingMethods.add("acquireAsync ::b");
		Mono<String> both = this.orders.mono(List.of("a", "b"), Mono.just("paid"));
		assertIsTheFailure(failureOf(nested ? this.orders.mono(List.of("a"), both) : both));
		awaitFree("a");
	}

	@Test
	void acquisitionThatTheWrapperCancelsEndsAPublisher() {
		LockLease busy = this.instances.holdThere("a");
		this.locks.acquisitions = (acquisition) -> CompletableFuture.failedFuture(new CancellationException());
		CompletableFuture<String> outcome = this.orders.skipping("a")
			.onErrorReturn(CancellationException.class, "cancelled")
			.toFuture();
		assertThat(outcome).succeedsWithin(TIMEOUT).isEqualTo("cancelled");
		busy.release();
	}

	@Test
	void busyLockIsRecognizedBehindADependentStage() {
		LockLease busy = this.instances.holdThere("a");
		assertThat(this.orders.skipping("a").toFuture()).succeedsWithin(TIMEOUT).isNull();
		busy.release();
	}

	@Test
	void publisherWithOnceForReleasesIfItsEndFails() {
		this.locks.failingMethods.add("fencingToken");
		assertThat(failureOf(this.orders.onceMono("a", Mono.error(new IllegalStateException("declined")))))
			.hasMessage("declined");
		awaitFree("a");
	}

	@Test
	void resultOfAnActionOutlivesAFailedRelease() {
		this.locks.failingMethods.add("releaseAsync");
		this.locks.acquisitions = (acquisition) -> CompletableFuture.completedFuture(acquisition.join());
		try (OwnLog log = new OwnLog()) {
			CompletableFuture<String> result = this.locks.executeAsync(spec("a"), (lease) -> this.work);
			this.work.complete("paid");
			assertThat(result).succeedsWithin(TIMEOUT).isEqualTo("paid");
			assertThat(log.warnings())
				.anyMatch((warning) -> warning.startsWith("The release of lock '::a' has failed"));
		}
		awaitFree("a");
	}

	@Test
	void futureReleasesItsLocksInTheOtherWayIfOneFails() {
		this.locks.failingMethods.add("releaseAsync");
		CompletableFuture<String> result = this.orders.future(List.of("a", "b"), this.work);
		this.work.complete("paid");
		assertThat(result).succeedsWithin(TIMEOUT).isEqualTo("paid");
		awaitFree("a", "b");
	}

	@ParameterizedTest
	@ValueSource(strings = { "detach", "onLost" })
	void futureThatCannotTakeItsLeaseOverKeepsItUntilItsWorkEnds(String method) {
		this.locks.failingMethods.add(method);
		assertIsTheFailure(failureOf(this.orders.future(List.of("a"), this.work)));
		this.instances.assertHeld("a");
		this.work.complete("paid");
		awaitFree("a");
	}

	@Test
	void stageThatRefusesCallbacksFailsAndReleases() {
		CompletableFuture<String> refusing = new CompletableFuture<>() {

			@Override
			public CompletableFuture<String> whenComplete(BiConsumer<? super String, ? super Throwable> action) {
				throw WrappedLocksTests.this.locks.failure;
			}

		};
		assertIsTheFailure(failureOf(this.instances.here.executeAsync(spec("a"), (lease) -> refusing)));
		awaitFree("a");
	}

	@Test
	void futureWithOnceForReleasesIfItsEndFails() {
		CompletableFuture<String> result = this.orders.onceFuture(List.of("a"), this.work);
		this.locks.failingMethods.add("fencingToken");
		this.work.complete("paid");
		assertThat(result).succeedsWithin(TIMEOUT).isEqualTo("paid");
		awaitFree("a");
	}

	@Test
	@Tag("full")
	void markIsStoredAgainAlthoughItsLeaseCannotBeHeldLonger() {
		CompletableFuture<String> result = this.orders.onceFuture(List.of("a"), this.work);
		this.locks.failingMethods.add("holdUntil");
		this.locks.refusesNextMark.set(true);
		this.work.complete("paid");
		assertThat(result).succeedsWithin(TIMEOUT).isEqualTo("paid");
		awaitFree("a");
		Orders elsewhere = this.instances.proxy(new Orders(), () -> this.instances.there);
		assertThat(failureOf(elsewhere.onceFuture(List.of("a"), this.work))).isInstanceOf(DuplicateCallException.class);
	}

	@Test
	void errorOfAStoreThatStartsAtItsFirstUseReachesTheFuture() {
		LockStore store = mock(LockStore.class);
		given(store.start(any(), any())).willThrow(this.locks.failure);
		assertIsTheFailure(failureOf(new LockTemplate(store, LockSettings.defaults()).acquireAsync(spec("a"))));
	}

	private static LockSpec spec(String key) {
		return LockSpec.ofKey(key).withTtl(Duration.ofMinutes(5));
	}

	private static Throwable failureOf(Mono<?> call) {
		return failureOf(call.toFuture());
	}

	private static Throwable failureOf(CompletableFuture<?> call) {
		CompletableFuture<Throwable> failure = call.handle((result, ex) -> ex);
		assertThat(failure).succeedsWithin(TIMEOUT).isNotNull();
		return Futures.unwrap(failure.join());
	}

	private void assertIsTheFailure(Throwable failure) {
		assertThat(NestedExceptionUtils.getMostSpecificCause(failure)).isSameAs(this.locks.failure);
	}

	private void awaitFree(String... keys) {
		Patience.await().atMost(TIMEOUT).until(() -> Stream.of(keys).allMatch(this.instances::isFree));
	}

	static class Orders {

		@DistributedLock(key = "#keys", ttl = "5m")
		Mono<String> mono(List<String> keys, Mono<String> work) {
			return work;
		}

		@DistributedLock(key = "#keys", ttl = "5m")
		Flux<String> flux(List<String> keys, Flux<String> work) {
			return work;
		}

		@DistributedLock(key = "#key", waitTime = "0s", onContention = OnContention.SKIP)
		Mono<String> skipping(String key) {
			return Mono.just(key);
		}

		@DistributedLock(key = "#key", ttl = "5m", onceFor = "1h")
		Mono<String> onceMono(String key, Mono<String> work) {
			return work;
		}

		@DistributedLock(key = "#keys", ttl = "5m", onLost = OnLost.INTERRUPT)
		CompletableFuture<String> future(List<String> keys, CompletableFuture<String> work) {
			return work;
		}

		@DistributedLock(key = "#keys", ttl = "5m", onceFor = "1h")
		CompletableFuture<String> onceFuture(List<String> keys, CompletableFuture<String> work) {
			return work;
		}

	}

}
