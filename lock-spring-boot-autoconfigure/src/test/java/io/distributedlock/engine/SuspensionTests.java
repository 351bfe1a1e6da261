package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.transaction.PlainTransactions;
import io.distributedlock.transaction.TransactionPostProcessor;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for leases after a suspension of the machine, which stops its monotonic clock.
 */
@Timeout(30)
@ExtendWith(OutputCaptureExtension.class)
@Tag("boot-neutral")
class SuspensionTests {

	private static final LeaseRequest OTHER = new LeaseRequest("k", "other@host/1:random#1", Duration.ofSeconds(60));

	private final ControlledStore store = new ControlledStore();

	private final StoppableClock clock = new StoppableClock();

	private final LockTemplate template = new LockTemplate(this.store, LockSettings.defaults(), List.of(),
			this.clock.forEngine());

	private final LockSpec spec = LockSpec.of("k").withTtl(Duration.ofMillis(600));

	private final ExecutorService threads = Executors.newCachedThreadPool();

	@AfterEach
	void stop() {
		this.store.renew = Fate.PASS;
		this.store.acquire = Fate.PASS;
		this.store.replyToAll();
		this.template.stop();
		this.threads.shutdownNow();
	}

	@Test
	@Tag("full")
	void silentStoreIsAskedWithPausesAfterASuspension() {
		this.template.acquire(this.spec.withTtl(Duration.ofSeconds(3)));
		this.store.renew = Fate.DELAY_REPLY;
		this.clock.suspend();
		Awaitility.await().pollDelay(Duration.ofMillis(100)).until(() -> true);
		this.clock.resume();
		// The renewal is due after one second
		Awaitility.await().pollDelay(Duration.ofSeconds(2)).until(() -> true);
		assertThat(this.store.renewals).hasSizeBetween(1, 20);
	}

	@Test
	@Tag("full")
	void lockIsLostIfAnotherInstanceHasAcquiredIt() {
		LockLease lease = this.template.acquire(this.spec);
		suspendUntilAnotherHoldsTheLock();
		assertThat(lease.isHeld()).isFalse();
		assertThat(lease.remainingValidity()).isZero();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(lease::ensureHeld);
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
		assertThat(this.store.holder("k")).isEqualTo(OTHER.owner());
	}

	@Test
	@Tag("full")
	void transactionIsNotCommitted() {
		DataSourceTransactionManager transactionManager = new DataSourceTransactionManager(
				new DriverManagerDataSource("jdbc:h2:mem:suspension"));
		TransactionPostProcessor guard = new TransactionPostProcessor(true, true,
				PlainTransactions.warningOfStaleReads());
		guard.postProcessBeforeInitialization(this.template, "locks");
		guard.postProcessBeforeInitialization(transactionManager, "transactionManager");
		LockLease lease = this.template.acquire(this.spec);
		assertThatExceptionOfType(LockLostException.class)
			.isThrownBy(() -> new TransactionTemplate(transactionManager)
				.executeWithoutResult((status) -> suspendUntilAnotherHoldsTheLock()))
			.withMessageStartingWith("The transaction was rolled back instead of committed. Lock 'k'");
		lease.close();
	}

	@Test
	@Tag("full")
	void lockIsNotEnteredAgain() {
		LockLease lease = this.template.acquire(this.spec);
		suspendUntilAnotherHoldsTheLock();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.template.acquire(this.spec));
		lease.close();
	}

	@Test
	@Tag("full")
	void leaseIsNotExtended() {
		LockLease lease = this.template.acquire(this.spec);
		suspendUntilAnotherHoldsTheLock();
		assertThat(lease.extend(Duration.ofSeconds(1))).isFalse();
		lease.close();
	}

	@Test
	@Tag("full")
	void idleHolderIsToldSoon() {
		Queue<LockLease> lost = new ConcurrentLinkedQueue<>();
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(3)).withRenew(false));
		lease.onLost(lost::add);
		this.clock.suspend();
		giveTheLockToAnother();
		await().pollDelay(Duration.ofMillis(100)).until(() -> true);
		this.clock.resume();
		await().atMost(Duration.ofSeconds(2)).until(() -> !lost.isEmpty());
		lease.close();
	}

	@Test
	@Tag("full")
	void leaseIsNotPassedOnWithoutAskingTheStore() throws Exception {
		LockLease lease = this.template.acquire(this.spec.withRenew(false));
		Future<LockLease> next = this.threads
			.submit(() -> this.template.acquire(this.spec.withRenew(false).withWaitTime(Duration.ofSeconds(20))));
		await().until(() -> this.template.activity(1).waiting() == 1);
		suspendUntilAnotherHoldsTheLock();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
		await().during(Duration.ofMillis(200)).until(() -> !next.isDone());
		this.store.locks.release(OTHER);
		assertThat(next.get(10, TimeUnit.SECONDS).isHeld()).isTrue();
	}

	@Test
	@Tag("full")
	void grantFromBeforeTheSuspensionIsNotBelieved() throws Exception {
		this.store.acquire = Fate.DELAY_REPLY;
		Future<LockLease> waiter = this.threads
			.submit(() -> this.template.acquire(this.spec.withWaitTime(Duration.ofSeconds(20))));
		await().until(() -> this.store.holder("k") != null);
		suspendUntilAnotherHoldsTheLock();
		this.store.acquire = Fate.PASS;
		this.store.replyToAll();
		await().during(Duration.ofMillis(200)).until(() -> !waiter.isDone());
		this.store.locks.release(OTHER);
		assertThat(waiter.get(10, TimeUnit.SECONDS).isHeld()).isTrue();
	}

	@Test
	@Tag("full")
	void leaseIsTrustedAgainForAsLongAsTheStoreKeepsIt(CapturedOutput output) {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(3)).withRenew(false));
		this.clock.suspend();
		// After 500 ms, the lease watch would ask at the same time
		await().pollDelay(Duration.ofMillis(250)).until(() -> true);
		this.clock.resume();
		assertThat(lease.isHeld()).isTrue();
		assertThat(this.store.locks.inspect("k").toCompletableFuture().join().remaining())
			.isGreaterThanOrEqualTo(lease.remainingValidity());
		int requests = this.store.renewals.size();
		assertThat(lease.isHeld()).isTrue();
		this.template.ensureNoneLost();
		assertThat(this.store.renewals).as("requests after the first").hasSize(requests);
		assertThat(output).containsOnlyOnce("This machine was suspended, or its clock was set");
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void changeOfTheTimeOfDayNeverEndsALease() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(10)));
		for (Duration change : List.of(Duration.ofDays(1), Duration.ofDays(-2), Duration.ofMillis(50))) {
			this.clock.setDay(change);
			int requests = this.store.renewals.size();
			assertThat(lease.isHeld()).isTrue();
			assertThat(this.store.renewals).hasSizeGreaterThan(requests);
			assertThat(lease.remainingValidity()).isBetween(Duration.ofSeconds(3), Duration.ofSeconds(10));
		}
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	void leaseIsNotTrustedUntilTheStoreHasReplied() {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(10)));
		this.store.renew = Fate.LOSE_REQUEST;
		this.clock.setDay(Duration.ofMinutes(1));
		assertThat(lease.isHeld()).isFalse();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.template::ensureNoneLost);
		this.store.renew = Fate.PASS;
		await().until(lease::isHeld);
		this.template.ensureNoneLost();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
	}

	@Test
	@Tag("full")
	void nonBlockingThreadIsNotBlocked() throws Exception {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(10)));
		this.store.renew = Fate.DELAY_REPLY;
		this.clock.setDay(Duration.ofMinutes(1));
		Scheduler scheduler = Schedulers.newSingle("event-loop");
		try {
			Future<Boolean> held = Mono.fromCallable(lease::isHeld).subscribeOn(scheduler).toFuture();
			assertThat(held.get(500, TimeUnit.MILLISECONDS)).isFalse();
		}
		finally {
			scheduler.dispose();
		}
		this.store.renew = Fate.PASS;
		this.store.replyToAll();
		assertThat(lease.isHeld()).isTrue();
		lease.close();
	}

	@Test
	@Tag("full")
	void logBlamesAPauseOfTheJvmAndNotTheStore(CapturedOutput output) {
		LockLease lease = this.template.acquire(this.spec.withTtl(Duration.ofSeconds(20)));
		this.clock.goOn(Duration.ofSeconds(30));
		await().until(() -> output.toString().contains("Lost lock 'k'"));
		assertThat(output).contains("its time ran out while this JVM stood still for about ")
			.doesNotContain("could not be renewed");
		lease.close();
	}

	/**
	 * Let the lease end in the store. This instance gets no message.
	 */
	private void giveTheLockToAnother() {
		this.store.locks.release(new LeaseRequest("k", this.store.holder("k"), Duration.ZERO));
		this.store.locks.acquire(OTHER, false);
	}

	private void suspendUntilAnotherHoldsTheLock() {
		this.clock.suspend();
		giveTheLockToAnother();
		await().pollDelay(Duration.ofMillis(100)).until(() -> true);
		this.clock.resume();
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(5)).atMost(10, TimeUnit.SECONDS);
	}

}
