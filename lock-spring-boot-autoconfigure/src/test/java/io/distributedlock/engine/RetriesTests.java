package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockClosedException;
import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.LockToken;
import io.distributedlock.contract.FailingRequests;
import io.distributedlock.contract.FailingRequests.Fault;
import io.distributedlock.interceptor.LockAdvisor;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.store.LockState;
import io.distributedlock.testsupport.OwnLog;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.AdditionalAnswers;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.mock;

/**
 * Tests when {@link Retries} end. That they succeed is in a contract. The clock of the
 * engine and the store stands still unless a test moves it, so nothing ends by itself.
 * The wait time is 40 seconds, and the {@code ttl} a minute.
 */
@Timeout(20)
@Tag("boot-neutral")
class RetriesTests {

	private static final Duration HOUR = Duration.ofHours(1);

	private static final Duration WAIT_TIME = Duration.ofSeconds(40);

	private static final Duration RESPONSE_TIMEOUT = Duration.ofMinutes(1);

	private static final LockSpec SPEC = LockSpec.of("order", 7);

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final StoppableClock clock = new StoppableClock();

	private final MemoryLockStore memory = TimedMemoryLocks.create(this.clock::nanoTime);

	private final FailingRequests requests = new FailingRequests(this.memory);

	// The release timeout is short, because the shutdown waits for it in real time
	private final LockTemplate locks = this.clock.suspendFor(this.requests.store(), new LockSettings("test",
			Duration.ofMinutes(1), WAIT_TIME, true, ReleaseMode.SYNC, RESPONSE_TIMEOUT, Duration.ofMillis(10), 32));

	private final AtomicInteger runs = new AtomicInteger();

	private final Orders orders = proxy(this.locks);

	private final AtomicInteger failures = new AtomicInteger();

	private final ExecutorService threads = Executors.newCachedThreadPool();

	@AfterEach
	void stop() {
		this.threads.shutdownNow();
		this.locks.stop();
	}

	@ParameterizedTest
	@EnumSource
	void callEndsWithItsWaitTimeByTheClockOfTheEngine(Call call) {
		Runnable action = prepare(call, SPEC);
		plan(call.request, (number) -> after(Duration.ofSeconds(14), Fault.REQUEST_LOST));
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(action::run);
		assertThat(this.failures).hasValue(3);
		assertNothingIsLeftOf(call);
	}

	@ParameterizedTest
	@EnumSource
	void callWithoutAWaitTimeFailsAtOnce(Call call) {
		Runnable action = prepare(call, SPEC.withWaitTime(Duration.ZERO));
		plan(call.request, (number) -> Fault.REQUEST_LOST);
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(action::run);
		assertThat(this.failures).hasValue(1);
		assertNothingIsLeftOf(call);
	}

	@ParameterizedTest
	@EnumSource
	void refusalEndsACallAtOnce(Call call) {
		Runnable action = prepare(call, SPEC);
		plan(call.request, (number) -> (number == 1) ? Fault.REQUEST_LOST : Fault.REFUSED);
		assertThatException().isThrownBy(action::run).isExactlyInstanceOf(LockStoreException.class);
		assertThat(this.failures).hasValue(2);
		assertNothingIsLeftOf(call);
	}

	@ParameterizedTest
	@EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "ONCE_MONO")
	void interruptEndsACall(Call call) {
		Runnable action = prepare(call, SPEC);
		Thread caller = Thread.currentThread();
		plan(call.request, (number) -> {
			if (number == 1) {
				caller.interrupt();
			}
			return Fault.REQUEST_LOST;
		});
		assertThatExceptionOfType(LockInterruptedException.class).isThrownBy(action::run);
		assertThat(Thread.interrupted()).isTrue();
		assertNothingIsLeftOf(call);
	}

	@Test
	void interruptDoesNotEndALookThatSucceeds() {
		this.locks.execute(SPEC, (outer) -> {
			Thread.currentThread().interrupt();
			this.orders.pay();
			return assertThat(Thread.interrupted()).isTrue();
		});
		assertThat(this.runs).hasValue(1);
	}

	@Test
	void cancellationEndsACallQuietly() {
		plan("timeLeft", (number) -> Fault.REQUEST_LOST);
		Disposable subscription = this.orders.charge().subscribe();
		await().until(() -> this.failures.get() > 0);
		subscription.dispose();
		await().until(() -> heldKeys().isEmpty());
		// One request may have been under way
		int limit = this.failures.get() + 1;
		await().during(Duration.ofMillis(300))
			.atMost(Duration.ofSeconds(5))
			.until(() -> this.failures.get() <= limit && this.log.warnings().isEmpty());
		assertThat(this.runs).hasValue(0);
	}

	@ParameterizedTest
	@EnumSource
	void shutdownEndsACallInsteadOfWaitingForIt(Call call) {
		this.locks.setShutdownTimeout(HOUR);
		Future<?> result = beginToFail(call);
		this.locks.stop();
		assertThatException().isThrownBy(result::get).withCauseInstanceOf(LockClosedException.class);
		assertNothingIsLeftOf(call);
	}

	@ParameterizedTest
	@EnumSource(names = { "ONCE", "USE" })
	void stopOfTheContextEndsACallButLaterCallsRetry(Call call) {
		this.locks.runUntilDestroyed();
		Future<?> result = beginToFail(call);
		this.locks.stop(() -> {
		});
		assertThatException().isThrownBy(result::get).withCauseInstanceOf(LockClosedException.class);
		plan(call.request, (number) -> Fault.NONE);
		Runnable later = prepare(call, SPEC.withKey("8"));
		plan(call.request, (number) -> (number == 1) ? Fault.REQUEST_LOST : Fault.NONE);
		later.run();
		assertThat(this.runs).hasValue(1);
	}

	@Test
	void requestsAfterARetryShareOneResponseTimeoutBeyondTheWaitTime() {
		Runnable use = prepare(Call.USE, SPEC);
		Duration slow = WAIT_TIME.plus(RESPONSE_TIMEOUT).minusMillis(10);
		plan("inspect", (number) -> switch (number) {
			case 1 -> Fault.REQUEST_LOST;
			case 2 -> after(slow, Fault.NONE);
			default -> Fault.SILENT;
		});
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(use::run);
		assertNothingIsLeftOf(Call.USE);
	}

	@Test
	void useFailsAtOnceIfItsRetryFindsTheTokenInUse() {
		LockToken token = token(SPEC);
		this.locks.execute(SPEC, token, (lease) -> {
			plan("acquire", (number) -> (number == 1) ? Fault.REQUEST_LOST : Fault.NONE);
			return assertThatException()
				.isThrownBy(this.threads.submit(() -> this.locks.execute(SPEC, token, LockLease::key))::get)
				.withCauseInstanceOf(LockNotAcquiredException.class);
		});
		assertThat(this.failures).hasValue(2);
	}

	@Test
	void useDoesNotMistakeItsOwnLateRequestForAnotherUse() {
		Runnable use = prepare(Call.USE, SPEC);
		plan("acquire", (number) -> {
			this.requests.deliverLateRequests();
			// The release of the first request is repeated after a second
			return (number == 1) ? Fault.LATE : after(Duration.ofMillis((number > 2) ? 1100 : 0), Fault.NONE);
		});
		use.run();
		assertThat(this.runs).hasValue(1);
		assertThat(heldKeys()).containsExactly(SPEC.key());
	}

	@Test
	void requestThatArrivesAfterTheUseLeavesNoUseKey() {
		Runnable use = prepare(Call.USE, SPEC);
		plan("acquire", (number) -> (number == 1) ? Fault.LATE : Fault.NONE);
		use.run();
		this.requests.deliverLateRequests();
		assertThat(heldKeys()).hasSize(2);
		this.clock.step(Duration.ofSeconds(2));
		await().until(() -> heldKeys().equals(List.of(SPEC.key())));
	}

	@Test
	void transferThatArrivesAfterTheReleaseOfItsTokenTakesNothing() {
		plan("transfer", (number) -> (number == 1) ? Fault.LATE : Fault.NONE);
		this.locks.release(SPEC, token(SPEC));
		this.requests.deliverLateRequests();
		assertThat(heldKeys()).isEmpty();
	}

	@ParameterizedTest
	@EnumSource(names = { "ONCE", "TO_LOCK_TOKEN" })
	void failureThatTheStoreThrowsIsRetriedToo(Call call) {
		plan(call.request, (number) -> (number == 1) ? Fault.THROWN : Fault.NONE);
		prepare(call, SPEC).run();
		assertThat(heldKeys()).hasSize(1);
	}

	@Test
	void transferIsUndoneEvenIfItsLastAttemptSendsNothing() {
		plan("transfer", (number) -> (number == 1) ? Fault.REPLY_LOST : after(WAIT_TIME, Fault.THROWN));
		try (LockLease lease = this.locks.acquire(SPEC.withTtl(HOUR))) {
			assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> lease.toLockToken(HOUR));
			assertThat(lease.isHeld()).isFalse();
			assertThat(heldKeys()).isEmpty();
		}
	}

	@Test
	void leaseAmongSeveralKeepsItsWaitTimeForTheTransfer() {
		plan("transfer", (number) -> (number % 2 == 1) ? Fault.REQUEST_LOST : Fault.NONE);
		try (LockLeases leases = this.locks.acquireAll(List.of(SPEC, SPEC.withKey("8"), SPEC.withKey("9")))) {
			leases.asList().forEach((lease) -> lease.toLockToken(HOUR));
		}
		assertThat(heldKeys()).hasSize(3);
	}

	@Test
	void transferEndsWithItsLease() {
		plan("transfer", (number) -> after(Duration.ofSeconds(6), Fault.REQUEST_LOST));
		try (LockLease lease = this.locks.acquire(SPEC.withTtl(Duration.ofSeconds(10)).withRenew(false))) {
			assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> lease.toLockToken(HOUR));
			assertThatExceptionOfType(LockLostException.class).isThrownBy(lease::ensureHeld);
		}
		assertThat(this.failures).hasValue(2);
	}

	@Test
	void retryDoesNotLetATokenOutlastTheMaxHold() {
		plan("transfer", (number) -> (number == 1) ? after(Duration.ofSeconds(6), Fault.REQUEST_LOST) : Fault.NONE);
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> token(SPEC.withMaxHold(HOUR.plusSeconds(5))));
		assertThat(heldKeys()).isEmpty();
	}

	@Test
	void outageThatOutlastsTheUseKeyDoesNotMakeTheTokenInvalid() {
		Runnable use = prepare(Call.USE, SPEC.withTtl(Duration.ofSeconds(5)));
		plan("renew", (number) -> (number == 1) ? after(Duration.ofSeconds(6), Fault.REQUEST_LOST) : Fault.NONE);
		use.run();
		assertThat(this.runs).hasValue(1);
		assertThat(heldKeys()).containsExactly(SPEC.key());
	}

	@Test
	void tokenThatExpiresDuringTheRetriesIsRefused() {
		LockToken token = this.locks.acquire(SPEC).toLockToken(Duration.ofSeconds(5));
		plan("acquire", (number) -> after(Duration.ofSeconds(6), Fault.REPLY_LOST));
		assertThatExceptionOfType(InvalidLockTokenException.class)
			.isThrownBy(() -> this.locks.execute(SPEC, token, LockLease::key));
		assertThat(heldKeys()).isEmpty();
	}

	@ParameterizedTest
	@ValueSource(ints = { 1, 2 })
	void methodDoesNotRunIfTheRetriesHaveUsedHalfOfItsLease(int slowLook) {
		plan("timeLeft", (number) -> after(Duration.ofSeconds((number == slowLook) ? 6 : 0),
				(number == 1) ? Fault.REQUEST_LOST : Fault.NONE));
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(this.orders::payBriefly);
		assertThat(this.failures).hasValue(slowLook);
		assertNothingIsLeftOf(Call.ONCE);
	}

	@Test
	void retryFindsADuplicate() {
		this.orders.pay();
		AtomicInteger looks = new AtomicInteger();
		this.requests.follow((request) -> (looks.incrementAndGet() <= 3 && request.method().equals("timeLeft"))
				? Fault.REQUEST_LOST : Fault.NONE);
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(this.orders::pay);
		assertThat(this.runs).hasValue(1);
	}

	@Test
	void probeIsNotRepeatedBecauseItsLeftoverLooksLikeAMark() {
		LockOperations wrapped = mock(LockOperations.class, AdditionalAnswers.delegatesTo(this.locks));
		willReturn(CompletableFuture.failedFuture(new LockStoreUnavailableException("reply lost", null)))
			.willReturn(CompletableFuture.completedFuture(Optional.empty()))
			.given(wrapped)
			.tryAcquireAsync(any());
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(proxy(wrapped)::pay);
		assertNothingIsLeftOf(Call.ONCE);
	}

	private Runnable prepare(Call call, LockSpec spec) {
		boolean waits = spec.waitTime() == null;
		LockToken token = call.needsToken() ? token(spec) : LockToken.random();
		return switch (call) {
			case ONCE -> waits ? this.orders::pay : this.orders::payAtOnce;
			case ONCE_MONO -> (waits ? this.orders.charge() : this.orders.chargeAtOnce())::block;
			case TO_LOCK_TOKEN -> () -> token(spec);
			case USE -> () -> this.locks.execute(spec, token, (lease) -> this.runs.incrementAndGet());
			case EXTEND -> () -> this.locks.extend(spec, token, HOUR);
			case RELEASE -> () -> this.locks.release(spec, token);
		};
	}

	private Future<?> beginToFail(Call call) {
		Runnable action = prepare(call, SPEC);
		plan(call.request, (number) -> Fault.REQUEST_LOST);
		Future<?> result = this.threads.submit(action);
		await().until(() -> this.failures.get() > 0);
		return result;
	}

	/**
	 * Decide the faults of the requests to one method of the store, by their numbers. The
	 * look that precedes the lock of {@code onceFor} is left alone.
	 */
	private void plan(String method, IntFunction<Fault> faults) {
		this.locks.start();
		this.failures.set(0);
		AtomicBoolean peek = new AtomicBoolean(method.equals("timeLeft"));
		this.requests.follow((request) -> (request.method().equals(method) && !peek.getAndSet(false))
				? faults.apply(this.failures.incrementAndGet()) : Fault.NONE);
	}

	private Fault after(Duration time, Fault fault) {
		this.clock.step(time);
		return fault;
	}

	private LockToken token(LockSpec spec) {
		return this.locks.execute(spec, (lease) -> lease.toLockToken(HOUR));
	}

	private void assertNothingIsLeftOf(Call call) {
		assertThat(this.runs).hasValue(0);
		await()
			.untilAsserted(() -> assertThat(heldKeys()).isEqualTo(call.needsToken() ? List.of(SPEC.key()) : List.of()));
	}

	private List<String> heldKeys() {
		return this.memory.scan(null, 100).toCompletableFuture().join().locks().stream().map(LockState::key).toList();
	}

	private Orders proxy(LockOperations operations) {
		LockAdvisor advisor = new LockAdvisor(() -> operations);
		advisor.setBeanFactory(new DefaultListableBeanFactory());
		ProxyFactory factory = new ProxyFactory(new Orders(this.runs));
		factory.addAdvisor(advisor);
		return (Orders) factory.getProxy();
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollDelay(Duration.ZERO).pollInterval(Duration.ofMillis(2));
	}

	enum Call {

		ONCE("timeLeft"), ONCE_MONO("timeLeft"), TO_LOCK_TOKEN("transfer"), USE("acquire"), EXTEND("renew"),
		RELEASE("inspect");

		/**
		 * The request that tests let fail.
		 */
		private final String request;

		Call(String request) {
			this.request = request;
		}

		boolean needsToken() {
			return this == USE || this == EXTEND || this == RELEASE;
		}

	}

	static class Orders {

		private final AtomicInteger runs;

		Orders(AtomicInteger runs) {
			this.runs = runs;
		}

		@DistributedLock(name = "order", key = "7", onceFor = "1h", ttl = "10m")
		void pay() {
			this.runs.incrementAndGet();
		}

		@DistributedLock(name = "order", key = "7", onceFor = "1h", waitTime = "0")
		void payAtOnce() {
			this.runs.incrementAndGet();
		}

		@DistributedLock(name = "order", key = "7", onceFor = "1h", maxHold = "10s")
		void payBriefly() {
			this.runs.incrementAndGet();
		}

		@DistributedLock(name = "order", key = "7", onceFor = "1h", ttl = "10m")
		Mono<Integer> charge() {
			return Mono.fromSupplier(this.runs::incrementAndGet);
		}

		@DistributedLock(name = "order", key = "7", onceFor = "1h", waitTime = "0")
		Mono<Integer> chargeAtOnce() {
			return Mono.fromSupplier(this.runs::incrementAndGet);
		}

	}

}
