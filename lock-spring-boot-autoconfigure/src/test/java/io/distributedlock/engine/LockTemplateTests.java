package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

import io.distributedlock.InvalidLockStoreException;
import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.OnLost;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.testsupport.OwnLog;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the engine with a store that fails. Its behaviour with a store that works is
 * in the contract of the lock operations.
 */
@Timeout(30)
@ExtendWith(OutputCaptureExtension.class)
@Tag("boot-neutral")
class LockTemplateTests {

	private static final Duration RESPONSE_TIMEOUT = Duration.ofMillis(30);

	@RegisterExtension
	final OwnLog log = new OwnLog();

	private final ControlledStore store = new ControlledStore();

	// Leases outlast each test, so that their end does not hide a missing release
	private final LockTemplate template = new LockTemplate(this.store, new LockSettings("test", Duration.ofMinutes(1),
			Duration.ofSeconds(5), true, ReleaseMode.SYNC, RESPONSE_TIMEOUT, Duration.ofMillis(300), 32));

	private final LockSpec spec = LockSpec.of("k").withWaitTime(Duration.ZERO);

	/**
	 * A lock that is lost soon. It has a wait time, because on a busy machine the first
	 * reply may take longer than such a short lease.
	 */
	private final LockSpec hard = LockSpec.of("k").withTtl(Duration.ofMillis(400)).withRenew(false);

	private final ExecutorService threads = Executors.newCachedThreadPool();

	@BeforeEach
	void start() {
		this.template.start();
	}

	@AfterEach
	void stop() {
		this.store.replyToAll();
		this.template.stop();
		this.threads.shutdownNow();
	}

	@Test
	@Tag("full")
	void waitEndsInTimeWhenTheStoreDoesNotReply() {
		this.store.acquire = Fate.DELAY_REPLY;
		for (Duration waitTime : List.of(Duration.ZERO, Duration.ofMillis(200))) {
			List<Duration> waits = new ArrayList<>();
			Duration limit = waitTime.plusMillis(50);
			while (waits.size() < 9 && waits.stream().noneMatch((wait) -> wait.compareTo(limit) < 0)) {
				long start = System.nanoTime();
				assertThatExceptionOfType(LockStoreUnavailableException.class)
					.isThrownBy(() -> this.template.acquire(this.spec.withWaitTime(waitTime)))
					.withMessageContaining("'k'");
				waits.add(Duration.ofNanos(System.nanoTime() - start));
				await().until(() -> this.store.holder("k") == null);
			}
			assertThat(waits).allSatisfy((wait) -> assertThat(wait).isGreaterThanOrEqualTo(waitTime));
			assertThat(Collections.min(waits)).as("shortest of %s", waits).isLessThan(limit);
		}
	}

	@Test
	@Tag("full")
	void waiterUsesAReplyThatArrivesWhileItGivesUp() {
		LockTemplate patient = new LockTemplate(this.store, new LockSettings("patient", Duration.ofSeconds(10),
				Duration.ofSeconds(5), true, ReleaseMode.SYNC, Duration.ofSeconds(5), Duration.ofMillis(300), 32));
		patient.start();
		try (LockLease held = this.template.acquire(this.spec)) {
			this.store.acquire = Fate.DELAY_REPLY;
			this.threads.execute(() -> {
				while (!Thread.currentThread().isInterrupted()) {
					this.store.replyToAll();
				}
			});
			long end = System.nanoTime() + Duration.ofSeconds(5).toNanos();
			for (int i = 0; i < 5000 && System.nanoTime() - end < 0; i++) {
				assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -> patient.acquire(this.spec))
					.satisfies((ex) -> assertThat(ex.getHolder()).isNotNull());
			}
			held.ensureHeld();
		}
		finally {
			patient.stop();
		}
	}

	@Test
	@Tag("full")
	void waiterDoesNotFailBecauseOfThePendingRequestOfACancelledOne() throws Exception {
		LockTemplate patient = new LockTemplate(this.store, new LockSettings("patient", Duration.ofSeconds(10),
				Duration.ofSeconds(5), true, ReleaseMode.SYNC, Duration.ofSeconds(5), Duration.ofMillis(300), 32));
		patient.start();
		LockSpec fair = this.spec.withFair(true);
		try (LockLease held = this.template.acquire(this.spec)) {
			this.store.acquire = Fate.DELAY_REPLY;
			this.threads.execute(() -> {
				while (!Thread.currentThread().isInterrupted()) {
					this.store.replyToAll();
				}
			});
			long end = System.nanoTime() + Duration.ofSeconds(2).toNanos();
			List<Future<?>> callers = new ArrayList<>();
			for (int i = 0; i < 4; i++) {
				LockSpec brief = fair.withWaitTime(Duration.ofNanos(100_000 * (i + 1)));
				callers.add(this.threads.submit(() -> {
					while (System.nanoTime() - end < 0) {
						patient.acquireAsync(fair.withWaitTime(Duration.ofSeconds(20))).cancel(true);
						assertThat(patient.tryAcquire(brief)).isEmpty();
					}
				}));
			}
			for (Future<?> caller : callers) {
				caller.get(20, TimeUnit.SECONDS);
			}
			held.ensureHeld();
		}
		finally {
			patient.stop();
		}
	}

	@Test
	@Tag("full")
	void callWithoutWaitTimeSurvivesAnOutageShorterThanTheResponseTimeout(CapturedOutput output) throws Exception {
		LockTemplate patient = new LockTemplate(this.store, new LockSettings("patient", Duration.ofSeconds(10),
				Duration.ofSeconds(5), true, ReleaseMode.SYNC, Duration.ofSeconds(30), Duration.ofMillis(300), 32));
		patient.start();
		try {
			this.store.acquire = Fate.LOSE_REQUEST;
			Future<LockLease> blocking = this.threads.submit(() -> patient.acquire(this.spec));
			CompletableFuture<LockLease> async = patient.acquireAsync(LockSpec.of("async").withWaitTime(Duration.ZERO));
			await().during(Duration.ofMillis(100)).until(() -> !blocking.isDone() && !async.isDone());
			this.store.acquire = Fate.PASS;
			assertThat(blocking.get(10, TimeUnit.SECONDS).isHeld()).isTrue();
			assertThat(async.get(10, TimeUnit.SECONDS).isHeld()).isTrue();
			assertThat(output).doesNotContain("degraded");
		}
		finally {
			patient.stop();
		}
	}

	@Test
	@Tag("full")
	void failureThatArrivesAsTheWaitEndsIsNotTakenForABusyLock() {
		LockTemplate hasty = new LockTemplate(this.store, new LockSettings("hasty", Duration.ofMinutes(1),
				Duration.ofSeconds(5), true, ReleaseMode.SYNC, Duration.ofMillis(1), Duration.ofMillis(300), 32));
		this.store.acquire = Fate.FAIL_LATE;
		this.threads.submit(() -> {
			while (!Thread.currentThread().isInterrupted()) {
				this.store.replyToAll();
			}
		});
		hasty.start();
		try {
			long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(3);
			for (int i = 0; System.nanoTime() - end < 0; i++) {
				LockSpec free = LockSpec.of("k" + i).withWaitTime(Duration.ZERO);
				assertThatExceptionOfType(LockStoreUnavailableException.class).as(free.key())
					.isThrownBy(() -> hasty.tryAcquire(free));
			}
		}
		finally {
			hasty.stop();
		}
	}

	@Test
	@Tag("full")
	@Tag("timed")
	void callWithoutWaitTimeFailsAtOnceWhenTheStoreIsKnownToBeDown() {
		LockTemplate patient = new LockTemplate(this.store, new LockSettings("patient", Duration.ofSeconds(10),
				Duration.ofSeconds(5), true, ReleaseMode.SYNC, Duration.ofSeconds(2), Duration.ofMillis(300), 32));
		patient.start();
		try {
			this.store.acquire = Fate.LOSE_REQUEST;
			assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> patient.acquire(this.spec));
			long start = System.nanoTime();
			assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> patient.acquire(this.spec));
			assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofMillis(1500));
		}
		finally {
			patient.stop();
		}
	}

	@Test
	void acquisitionWithoutAReplyIsReleasedInTheBackground() {
		this.store.acquire = Fate.DELAY_REPLY;
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.template.acquire(this.spec));
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	void grantIsReleasedIfItsCallerHasTimedOut() {
		this.store.acquire = Fate.DELAY_REPLY;
		this.store.release = Fate.LOSE_REQUEST;
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.template.acquire(this.spec));
		assertThat(this.store.holder("k")).isNotNull();
		this.store.release = Fate.PASS;
		this.store.replyToAll();
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	void acquisitionIsRepeatedWithTheSameOwnerAfterALostReply() {
		this.store.acquire = Fate.LOSE_REPLY;
		Future<LockLease> waiter = this.threads
			.submit(() -> this.template.acquire(this.spec.withWaitTime(Duration.ofSeconds(10))));
		await().until(() -> this.store.acquisitions.size() >= 3);
		this.store.acquire = Fate.PASS;
		await().until(waiter::isDone);
		assertThat(this.store.acquisitions).extracting(LeaseRequest::owner).containsOnly(this.store.holder("k"));
	}

	@Test
	@Tag("full")
	void acquisitionLeavesNothingBehindIfAllRepliesAreLost() {
		this.store.acquire = Fate.LOSE_REPLY;
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.template.acquire(this.spec.withWaitTime(Duration.ofMillis(100))))
			.withMessageContaining("reply lost");
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	void refusalIsReportedAtOnceAndNotRepeated() {
		this.store.acquire = Fate.REFUSE;
		assertThatExceptionOfType(LockStoreException.class)
			.isThrownBy(() -> this.template.acquire(this.spec.withWaitTime(Duration.ofSeconds(10))))
			.isNotInstanceOf(LockStoreUnavailableException.class)
			.withMessage("refused");
		assertThat(this.store.acquisitions).hasSize(1);
	}

	@Test
	@Tag("full")
	void replyThatTookLongerThanTheTtlIsNotTrusted() {
		this.store.acquire = Fate.DELAY_REPLY;
		Future<LockLease> waiter = this.threads.submit(() -> this.template
			.acquire(this.spec.withTtl(Duration.ofMillis(100)).withWaitTime(Duration.ofSeconds(10))));
		await().until(() -> !this.store.acquisitions.isEmpty());
		await().pollDelay(Duration.ofMillis(120)).until(() -> true);
		this.store.acquire = Fate.PASS;
		this.store.replyToAll();
		await().until(waiter::isDone);
		assertThat(this.store.acquisitions).hasSizeGreaterThan(1);
	}

	@Test
	void resultIsReturnedWhileTheFailedReleaseIsRepeatedInTheBackground() {
		this.store.release = Fate.LOSE_REQUEST;
		String result = this.template.execute(this.spec, (lease) -> "done");
		assertThat(result).isEqualTo("done");
		assertThat(this.store.holder("k")).isNotNull();
		await().until(() -> this.store.releases.get() >= 3);
		this.store.release = Fate.PASS;
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	@Tag("full")
	void failedReleaseStopsRenewal() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofMillis(300)));
		this.store.release = Fate.LOSE_REQUEST;
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.UNCONFIRMED);
		int renewals = this.store.renewals.size();
		await().until(() -> this.store.holder("k") == null);
		assertThat(this.store.renewals).hasSize(renewals);
	}

	@Test
	@Tag("full")
	void releaseWaitsForAReplyNoLongerThanItsTimeout() {
		LockLease lease = this.template.acquire(this.spec);
		this.store.release = Fate.DELAY_REPLY;
		long start = System.nanoTime();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.UNCONFIRMED);
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isBetween(Duration.ofMillis(300),
				Duration.ofSeconds(3));
	}

	@Test
	void exceptionOfTheBodyIsKeptWhenTheReleaseFails() {
		this.store.release = Fate.REFUSE;
		IllegalStateException failure = new IllegalStateException("body");
		assertThatExceptionOfType(IllegalStateException.class)
			.isThrownBy(() -> this.template.execute(this.spec, (lease) -> {
				throw failure;
			}))
			.isSameAs(failure);
	}

	@Test
	@Tag("full")
	void failedRenewalIsRepeatedWithinTheLease() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofMillis(1000)));
		this.store.renew = Fate.LOSE_REQUEST;
		await().until(() -> this.store.renewals.size() >= 2);
		this.store.renew = Fate.PASS;
		await().during(Duration.ofMillis(700)).until(lease::isHeld);
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	@Tag("full")
	void leaseIsRenewedAgainIfTheStoreDoesNotKnowItsHolder() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofMillis(1000)));
		this.store.unsureOf = (key) -> true;
		await().until(() -> this.store.renewals.size() >= 2);
		assertThat(lease.isHeld()).isTrue();
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> lease.extend(Duration.ofSeconds(1)));
		this.store.unsureOf = (key) -> false;
		await().during(Duration.ofMillis(700)).until(lease::isHeld);
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void templateDoesNotStartWithAnInvalidStore() {
		this.template.stop();
		this.store.startFailure = new InvalidLockStoreException("It is wrong.", "Put it right.");
		assertThatExceptionOfType(InvalidLockStoreException.class).isThrownBy(this.template::start)
			.withMessage("It is wrong. Put it right.");
		assertThat(this.template.isRunning()).isFalse();
		this.store.startFailure = new LockStoreUnavailableException("not there yet", null);
		this.template.start();
		assertThat(this.template.isRunning()).isTrue();
	}

	@Test
	void slowStartOfTheStoreIsReportedAndSoIsItsEnd(CapturedOutput output) {
		this.template.stop();
		CompletableFuture<Void> ready = new CompletableFuture<>() {

			@Override
			public Void get(long timeout, TimeUnit unit) throws TimeoutException {
				throw new TimeoutException();
			}

		};
		this.store.started = ready;
		this.template.start();
		assertThat(output).contains("The lock store is not ready after").doesNotContain("ready now");
		ready.complete(null);
		assertThat(output).contains("The lock store is ready now");
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void differentNumbersOfPermitsForOneKeyAreReported(CapturedOutput output) {
		LockSpec three = this.spec.withPermits(3);
		for (int i = 0; i < 3; i++) {
			this.template.acquireAsync(three).join();
		}
		assertThat(this.template.tryAcquireAsync(three).join()).isEmpty();
		assertThat(this.log.warnings()).isEmpty();
		assertThat(this.template.tryAcquireAsync(this.spec.withPermits(2)).join()).isEmpty();
		assertThat(output).contains("Lock 'k' has 2 permits here, but 3 elsewhere");
	}

	@Test
	@Tag("full")
	void leaseIsLostBeforeItEndsInTheStoreEvenWithoutAnyReply(CapturedOutput output) {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(4)));
		this.store.renew = Fate.DELAY_REPLY;
		String owner = this.store.holder("k");
		await().until(() -> this.store.renewals.size() >= 1);
		this.store.renew = Fate.LOSE_REQUEST;
		await().pollInterval(Duration.ofMillis(1)).until(() -> !lease.isHeld());
		assertThat(this.store.holder("k")).as("holder in the store when the loss is signalled").isEqualTo(owner);
		this.store.replyToAll();
		assertThat(lease.isHeld()).as("held again after a late reply").isFalse();
		await().untilAsserted(() -> assertThat(output).contains("Lost lock 'k'"));
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
	}

	@Test
	@Tag("full")
	@Tag("timed")
	void leaseIsLostAtTheNextRenewalIfAnotherOwnerHasTheLock() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(3)));
		this.store.locks.release(new LeaseRequest("k", this.store.holder("k"), Duration.ofSeconds(3)));
		this.store.locks.acquire(new LeaseRequest("k", "thief", Duration.ofSeconds(10)), false);
		long start = System.nanoTime();
		await().until(() -> !lease.isHeld());
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofMillis(2500));
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
		assertThat(this.store.holder("k")).isEqualTo("thief");
	}

	@Test
	@Tag("full")
	void logNamesTheMaxHoldWhenItEndsALease(CapturedOutput output) {
		LockLease lease = this.template
			.acquire(this.spec.withTtl(Duration.ofMillis(600)).withMaxHold(Duration.ofMillis(800)));
		await().until(() -> !lease.isHeld());
		await().untilAsserted(() -> assertThat(output).contains("Lost lock 'k'")
			.contains("it was held for its longest time of PT0.8S"));
		assertThat(this.store.renewals).isNotEmpty();
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	@Tag("full")
	void lastRenewalIsRepeatedIfItFails() {
		this.store.renew = Fate.LOSE_REQUEST;
		long start = System.nanoTime();
		LockLease lease = this.template
			.acquire(this.spec.withTtl(Duration.ofMillis(600)).withMaxHold(Duration.ofMillis(700)));
		await().until(() -> !this.store.renewals.isEmpty());
		this.store.renew = Fate.PASS;
		await().until(() -> !lease.isHeld());
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(650));
	}

	@Test
	@Tag("full")
	void keptLockEndsInTheStoreWithoutACommand() {
		LockSpec kept = this.spec.withTtl(Duration.ofMillis(200)).withMinHold(Duration.ofMillis(500));
		assertThat(this.template.acquire(kept).release()).isEqualTo(ReleaseOutcome.KEPT);
		assertThat(this.store.holder("k")).isNotNull();
		await().until(() -> this.store.holder("k") == null);
		await().pollDelay(Duration.ofMillis(100)).until(() -> true);
		assertThat(this.store.releases).hasValue(0);
		assertThat(this.store.renewals).isEmpty();
	}

	@Test
	@Tag("full")
	void threadThatLosesItsLeaseIsInterruptedUntilTheRelease() throws Exception {
		LockSpec interrupting = this.hard.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease lease = this.template.acquire(interrupting);
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			assertThat(lease.isHeld()).isFalse();
			Thread.currentThread().interrupt();
			assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void maxHoldOfOnePermitInterruptsItsHolderOnly() throws Exception {
		LockSpec two = LockSpec.of("k").withPermits(2);
		this.threads.submit(() -> {
			LockLease other = this.template.acquireAsync(two).join();
			LockLease lease = this.template
				.acquire(two.withMaxHold(Duration.ofMillis(400)).withOnLost(OnLost.INTERRUPT));
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			assertThat(lease.isHeld()).isFalse();
			assertThat(other.isHeld()).isTrue();
			lease.close();
			other.close();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void threadIsInterruptedWithinANestedHoldThatAsksForIt() throws Exception {
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(this.hard);
			LockLease inner = this.template.acquire(this.hard.withOnLost(OnLost.INTERRUPT));
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			inner.close();
			outer.close();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void threadIsInterruptedNeitherByDefaultNorAfterANestedHoldThatAskedForIt() throws Exception {
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(this.spec);
			this.template.acquire(this.spec.withOnLost(OnLost.INTERRUPT)).close();
			lose(outer);
			LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
			assertThat(Thread.interrupted()).isFalse();
			outer.close();
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void threadIsNeverInterruptedAfterTheRelease() throws Exception {
		List<Future<?>> workers = new ArrayList<>();
		for (int i = 0; i < 16; i++) {
			LockSpec interrupting = LockSpec.of("k" + i)
				.withTtl(LockSpec.MIN_TTL)
				.withRenew(false)
				.withOnLost(OnLost.INTERRUPT);
			workers.add(this.threads.submit(() -> releaseAboutWhenItIsLost(interrupting)));
		}
		for (Future<?> worker : workers) {
			worker.get(20, TimeUnit.SECONDS);
		}
	}

	private void releaseAboutWhenItIsLost(LockSpec interrupting) {
		for (int round = 0; round < 10; round++) {
			LockLease lease = this.template.acquire(interrupting.withWaitTime(Duration.ofSeconds(5)));
			long left = ThreadLocalRandom.current().nextLong(Duration.ofMillis(1).toNanos());
			while (lease.remainingValidity().toNanos() > left) {
				LockSupport.parkNanos(50_000);
			}
			lease.close();
			for (int i = 0; i < 20; i++) {
				assertThat(Thread.interrupted()).as("interrupted after the release").isFalse();
				LockSupport.parkNanos(100_000);
			}
		}
	}

	@Test
	void interruptWithAnotherCauseIsKept() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease lease = this.template.acquire(interrupting);
			Thread.currentThread().interrupt();
			lose(lease);
			lease.close();
			assertThat(Thread.interrupted()).isTrue();
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	void outerHoldIsInterruptedAgainAfterTheReleaseOfTheInnerHold() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(interrupting);
			LockLease inner = this.template.acquire(interrupting.withKey("inner"));
			lose(inner);
			lose(outer);
			assertThat(Thread.currentThread().isInterrupted()).isTrue();
			inner.close();
			assertThatExceptionOfType(InterruptedException.class).as("body of the outer hold")
				.isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			Thread.currentThread().interrupt();
			outer.close();
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	void innerHoldIsInterruptedAgainAfterTheReleaseOfTheOuterHold() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(interrupting);
			LockLease inner = this.template.acquire(interrupting.withKey("inner"));
			lose(outer);
			lose(inner);
			outer.close();
			assertThatExceptionOfType(InterruptedException.class).as("body of the inner hold")
				.isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			inner.close();
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	void releaseOfAnInnerHoldKeepsTheInterruptOfTheOuterHold() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(interrupting);
			LockLease inner = this.template.acquire(interrupting.withKey("inner"));
			lose(inner);
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			lose(outer);
			inner.close();
			assertThat(Thread.currentThread().isInterrupted()).as("interrupt flag of the outer hold").isTrue();
			outer.close();
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	/**
	 * Take a lock away and wait until its holder is told, without reacting to interrupts.
	 */
	private void lose(LockLease lease) {
		AtomicBoolean told = new AtomicBoolean();
		lease.onLost((lost) -> told.set(true));
		this.threads.execute(() -> this.store.locks.forceRelease(lease.key()));
		while (!told.get()) {
			Thread.yield();
		}
	}

	@Test
	void lockIsNotEnteredAgainWhileAnotherThreadReleasesIt() throws Exception {
		CountDownLatch releasing = new CountDownLatch(1);
		CountDownLatch goOn = new CountDownLatch(1);
		AtomicReference<Thread> releaser = new AtomicReference<>();
		// The clock is read after the last hold has ended and before the lease ends
		LockTemplate other = new LockTemplate(this.store, LockSettings.defaults(), List.of(), new LockClock(() -> {
			if (Thread.currentThread() == releaser.get()) {
				releasing.countDown();
				awaitUninterrupted(goOn);
			}
			return System.nanoTime();
		}, System::currentTimeMillis));
		try {
			LockLease lease = other.acquire(this.spec);
			Future<?> release = this.threads.submit(() -> {
				releaser.set(Thread.currentThread());
				try {
					lease.release();
				}
				finally {
					releaser.set(null);
				}
			});
			assertThat(releasing.await(10, TimeUnit.SECONDS)).isTrue();
			assertThat(other.tryAcquire(this.spec)).as("lease that is being released").isEmpty();
			goOn.countDown();
			release.get(10, TimeUnit.SECONDS);
			try (LockLease next = other.acquire(this.spec)) {
				assertThat(next.fencingToken()).isGreaterThan(lease.fencingToken());
				assertThat(next.isHeld()).isTrue();
			}
		}
		finally {
			goOn.countDown();
			other.stop();
		}
	}

	private static void awaitUninterrupted(CountDownLatch latch) {
		try {
			assertThat(latch.await(10, TimeUnit.SECONDS)).isTrue();
		}
		catch (InterruptedException ex) {
			throw new IllegalStateException(ex);
		}
	}

	@Test
	@Tag("full")
	void callbackRunsOnceWhenTheLeaseIsLost() {
		LockLease lease = this.template.acquire(this.hard);
		Queue<LockLease> calls = new ConcurrentLinkedQueue<>();
		lease.onLost(calls::add);
		lease.onLost((lost) -> {
			throw new IllegalStateException("broken");
		});
		lease.onLost(calls::add);
		assertThat(calls).isEmpty();
		await().until(() -> calls.size() == 2);
		lease.onLost(calls::add);
		await().during(Duration.ofMillis(100)).until(() -> calls.size() == 3);
		assertThat(calls).containsOnly(lease);
		lease.close();
	}

	@Test
	@Tag("full")
	void callbackDoesNotRunAfterTheRelease() {
		Queue<LockLease> calls = new ConcurrentLinkedQueue<>();
		LockLease outer = this.template.acquire(this.spec);
		LockLease inner = this.template.acquire(this.spec);
		inner.onLost(calls::add);
		inner.close();
		inner.onLost(calls::add);
		lose(outer);
		outer.onLost(calls::add);
		await().until(() -> !calls.isEmpty());
		outer.close();
		outer.onLost(calls::add);
		LockLease released = this.template.acquire(LockSpec.of("released"));
		released.onLost(calls::add);
		released.close();
		await().during(Duration.ofMillis(300)).until(() -> calls.size() == 1);
		assertThat(calls).containsExactly(outer);
	}

	/**
	 * When one of the locks has ended, the listener releases the other one, like a thread
	 * that is faster than the engine.
	 */
	@Test
	void lockReleasedDuringTheStopIsKeptForItsMinHold() {
		Map<String, LockLease> leases = new ConcurrentHashMap<>();
		LockTemplate stopping = new LockTemplate(this.store, LockSettings.defaults(), List.of(new LockListener() {

			@Override
			public void released(LockHold hold, ReleaseOutcome outcome, Duration held) {
				leases.remove(hold.key());
				leases.values().forEach(LockLease::release);
			}

		}));
		List.of("a", "b")
			.forEach((key) -> leases.put(key, stopping.acquire(LockSpec.of(key).withMinHold(Duration.ofSeconds(5)))));
		stopping.stop();
		assertThat(leases).isEmpty();
		assertThat(this.store.holder("a")).isNotNull();
		assertThat(this.store.holder("b")).isNotNull();
	}

	@Test
	void lockThatStoppingKeepsForItsShortestTimeIsNotFreedByItsHolder() {
		LockLease lease = this.template.acquire(this.spec.withMinHold(Duration.ofSeconds(5)));
		this.template.stop();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
		assertThat(this.store.holder("k")).isNotNull();
	}

	@Test
	void holderIsToldWhenTheStopReleasesItsLock() {
		Queue<LockLease> calls = new ConcurrentLinkedQueue<>();
		LockLease lease = this.template.acquire(this.spec);
		lease.onLost(calls::add);
		this.template.stop();
		await().until(() -> !calls.isEmpty());
		assertThat(calls).containsExactly(lease);
		assertThat(lease.isHeld()).isFalse();
	}

	@Test
	@Tag("full")
	void blockedCallbackDoesNotStopTheRenewalOfOtherLeases() throws Exception {
		CountDownLatch end = new CountDownLatch(1);
		LockLease lost = this.template.acquire(this.hard);
		LockLease renewed = this.template.acquire(LockSpec.of("renewed").withTtl(Duration.ofMillis(600)));
		CountDownLatch blocked = new CountDownLatch(1);
		lost.onLost((lease) -> {
			blocked.countDown();
			try {
				end.await(10, TimeUnit.SECONDS);
			}
			catch (InterruptedException ex) {
				throw new IllegalStateException(ex);
			}
		});
		try {
			assertThat(blocked.await(5, TimeUnit.SECONDS)).isTrue();
			await().during(Duration.ofMillis(700)).until(renewed::isHeld);
		}
		finally {
			end.countDown();
		}
	}

	@Test
	@Tag("full")
	void releaseOfManyLocksTakesOneTimeoutIfTheStoreDoesNotReply() {
		List<LockSpec> specs = IntStream.range(0, 20).mapToObj((i) -> this.spec.withKey("k" + i)).toList();
		LockLeases leases = this.template.acquireAll(specs);
		this.store.release = Fate.DELAY_REPLY;
		long start = System.nanoTime();
		leases.close();
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isBetween(Duration.ofMillis(300),
				Duration.ofSeconds(4));
		assertThat(specs).allSatisfy((each) -> assertThat(this.store.holder(each.key())).isNull());
	}

	@Test
	@Tag("full")
	void twoThreadsWithTwoLocksInOppositeOrderNeverDeadlock() throws Exception {
		LockSpec a = LockSpec.of("a").withWaitTime(Duration.ofSeconds(20));
		LockSpec b = LockSpec.of("b").withWaitTime(Duration.ofSeconds(20));
		List<Future<?>> workers = new ArrayList<>();
		for (List<LockSpec> specs : List.of(List.of(a, b), List.of(b, a))) {
			workers.add(this.threads.submit(() -> {
				for (int i = 0; i < 10_000; i++) {
					this.template.acquireAll(specs).close();
				}
			}));
		}
		for (Future<?> worker : workers) {
			worker.get(25, TimeUnit.SECONDS);
		}
		assertThat(this.store.holder("a")).isNull();
		assertThat(this.store.holder("b")).isNull();
	}

	@Test
	@Tag("full")
	void renewalsOfManyLeasesShareCommands() {
		List<LockLease> leases = new ArrayList<>();
		for (int i = 0; i < 250; i++) {
			leases.add(this.template.acquire(LockSpec.of("k" + i).withTtl(Duration.ofMillis(900))));
		}
		await().until(() -> renewedKeys().size() == 250);
		assertThat(this.store.renewals.size()).isLessThanOrEqualTo(50);
		assertThat(this.store.renewals).allSatisfy((batch) -> assertThat(batch).hasSizeLessThanOrEqualTo(200));
		await().during(Duration.ofMillis(1200)).until(() -> leases.stream().allMatch(LockLease::isHeld));
		leases.forEach(LockLease::close);
	}

	@Test
	@Tag("full")
	void leaseIsNotRenewedAfterItsThreadHasEnded(CapturedOutput output) throws Exception {
		AtomicReference<LockLease> lease = new AtomicReference<>();
		Thread thread = new Thread(() -> lease.set(this.template.acquire(this.spec.withTtl(Duration.ofSeconds(1)))),
				"forgetful");
		thread.start();
		thread.join();
		assertThat(lease.get().isHeld()).isTrue();
		await().until(() -> this.store.holder("k") == null);
		assertThat(lease.get().isHeld()).isFalse();
		assertThat(output).containsOnlyOnce("Not renewing lock 'k'").contains("forgetful");
	}

	@Test
	void extensionWithoutAReplyDoesNotChangeTheLease() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(10)).withRenew(false));
		this.store.renew = Fate.DELAY_REPLY;
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> lease.extend(Duration.ofSeconds(20)))
			.withMessageContaining("'k'");
		assertThat(lease.isHeld()).isTrue();
		assertThat(lease.remainingValidity()).isLessThan(Duration.ofSeconds(10));
		lease.close();
	}

	@Test
	void everyAcquisitionHasItsOwnOwnerId() {
		Set<String> owners = new HashSet<>();
		for (int i = 0; i < 1000; i++) {
			LockLease lease = this.template.acquire(this.spec);
			assertThat(owners.add(this.store.holder("k"))).isTrue();
			lease.close();
		}
		assertThat(owners).allSatisfy((owner) -> assertThat(owner).startsWith("test@"));
	}

	@Test
	@Tag("full")
	void interruptAtAnyPointLeavesNeitherLockNorRenewal() throws Exception {
		LockSpec brief = this.spec.withTtl(Duration.ofMillis(200)).withWaitTime(Duration.ofSeconds(5));
		for (int i = 0; i < 500; i++) {
			Thread thread = new Thread(() -> {
				try {
					this.template.acquire(brief).close();
				}
				catch (LockInterruptedException ex) {
					assertThat(Thread.currentThread().isInterrupted()).isTrue();
				}
			});
			thread.start();
			for (int spin = 0; spin < i * 20; spin++) {
				Thread.onSpinWait();
			}
			thread.interrupt();
			thread.join();
			assertThat(this.store.holder("k")).isNull();
		}
		int renewals = this.store.renewals.size();
		await().pollDelay(Duration.ofMillis(200)).until(() -> this.store.renewals.size() == renewals);
	}

	@Test
	void outageIsLoggedOnce(CapturedOutput output) {
		this.store.release = Fate.REFUSE;
		for (int i = 0; i < 20; i++) {
			this.template.acquire(LockSpec.of("k" + i)).close();
		}
		assertThat(output).containsOnlyOnce("is not confirmed");
	}

	private Set<String> renewedKeys() {
		Set<String> renewed = new HashSet<>();
		this.store.renewals.forEach((batch) -> batch.stream().map(LeaseRequest::key).forEach(renewed::add));
		return renewed;
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(5)).atMost(10, TimeUnit.SECONDS);
	}

}
