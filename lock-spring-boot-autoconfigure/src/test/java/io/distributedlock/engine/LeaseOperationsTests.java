package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the end of leases: after an extension, during a long outage, and when they
 * are passed on.
 */
@Timeout(30)
@ExtendWith(OutputCaptureExtension.class)
@Tag("full")
@Tag("boot-neutral")
class LeaseOperationsTests {

	private static final LeaseRequest OTHER = new LeaseRequest("k", "other@host/1:random#1", Duration.ofSeconds(60));

	private static final Duration TTL = Duration.ofMillis(200);

	private static final Duration LONG = Duration.ofMinutes(10);

	private static final Duration MIN_HOLD = Duration.ofSeconds(3);

	private final ControlledStore store = new ControlledStore();

	private final StoppableClock clock = new StoppableClock();

	private final LockTemplate template = new LockTemplate(this.store, new LockSettings("test", Duration.ofMinutes(1),
			Duration.ofSeconds(5), true, ReleaseMode.SYNC, Duration.ofMillis(30), Duration.ofMillis(100), 32),
			List.of(), this.clock.forEngine());

	private final LockSpec spec = LockSpec.of("k").withTtl(TTL);

	private final ExecutorService threads = Executors.newCachedThreadPool();

	@AfterEach
	void stop() {
		passAll();
		this.template.stop();
		this.threads.shutdownNow();
	}

	private void passAll() {
		this.store.acquire = Fate.PASS;
		this.store.renew = Fate.PASS;
		this.store.release = Fate.PASS;
		this.store.replyToAll();
	}

	@ParameterizedTest
	@EnumSource(names = { "LOSE_REQUEST", "DELAY_REQUEST", "REFUSE" })
	void extendedLockIsReleasedAfterALongOutage(Fate away) {
		LockLease lease = this.template.acquire(this.spec);
		assertThat(lease.extend(LONG)).isTrue();
		this.store.release = away;
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.UNCONFIRMED);
		afterSomeTimesToLive();
		assertThat(this.store.holder("k")).isNotNull();
		this.store.release = Fate.PASS;
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	void extendedLockIsReleasedEvenIfTheExtensionWasNotConfirmed() {
		LockLease lease = this.template.acquire(this.spec.withRenew(false));
		this.store.renew = Fate.LOSE_REPLY;
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> lease.extend(LONG));
		this.store.release = Fate.LOSE_REQUEST;
		assertThat(lease.releaseAsync().toCompletableFuture().join()).isEqualTo(ReleaseOutcome.UNCONFIRMED);
		afterSomeTimesToLive();
		this.store.release = Fate.PASS;
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	void waitersThatGaveUpLeaveTheQueueAfterALongOutage() {
		this.store.locks.acquire(OTHER, false);
		List<CompletableFuture<?>> waiters = new ArrayList<>();
		for (int i = 0; i < 5; i++) {
			// Waiters with different times to live do not share a place
			waiters.add(this.template
				.tryAcquireAsync(this.spec.withTtl(TTL.plusMillis(i)).withWaitTime(Duration.ofSeconds(1))));
		}
		await().until(() -> waiting() == 5);
		this.store.release = Fate.LOSE_REQUEST;
		this.store.acquire = Fate.LOSE_REQUEST;
		CompletableFuture.allOf(waiters.toArray(CompletableFuture[]::new)).handle((ignored, failure) -> failure).join();
		afterSomeTimesToLive();
		assertThat(waiting()).isEqualTo(5);
		passAll();
		await().until(() -> waiting() == 0);
	}

	@Test
	void outageIsLoggedInAFewWarningsWithTheCause(CapturedOutput output) {
		List<LockLease> leases = new ArrayList<>();
		for (int i = 0; i < 200; i++) {
			leases.add(this.template.acquire(this.spec.withKey("k" + i)));
		}
		this.store.renew = Fate.LOSE_REQUEST;
		this.store.release = Fate.DELAY_REQUEST;
		leases.forEach(LockLease::releaseAsync);
		afterSomeTimesToLive();
		for (int i = 0; i < 20; i++) {
			this.template.acquire(this.spec.withKey("other" + i)).releaseAsync();
		}
		afterSomeTimesToLive();
		assertThat(output.toString().lines().filter((line) -> line.contains(" WARN "))).hasSizeLessThan(8)
			.noneMatch((line) -> line.contains("null"))
			.anyMatch((line) -> line.contains("the store gave no reply in time"));
	}

	/**
	 * The store may read a renewal after the release: the lease ended while the renewal
	 * was prepared, or the command had to be sent again.
	 */
	@Test
	void renewalOvertakenByTheReleaseDoesNotProlongTheMinHold() {
		this.store.renew = Fate.DELAY_REQUEST;
		LockLease lease = this.template.acquire(this.spec.withTtl(MIN_HOLD).withMinHold(MIN_HOLD));
		await().until(() -> !this.store.renewals.isEmpty());
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		this.store.replyToAll();
		assertKeptForTheRestOfTheMinHold();
	}

	@Test
	void renewalWithoutAReplyDoesNotProlongTheMinHold() {
		LockLease lease = this.template.acquire(this.spec.withTtl(LONG).withMinHold(MIN_HOLD));
		this.store.renew = Fate.FAIL_LATE;
		this.store.engine.checkAll();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		this.store.replyToAll();
		assertKeptForTheRestOfTheMinHold();
	}

	/**
	 * The connection of the renewal breaks, but the store still reads the command, after
	 * those on the new connection.
	 */
	@Test
	void renewalOnABrokenConnectionDoesNotKeepTheLockForLongerThanItsMinHold() {
		LockLease lease = this.template.acquire(this.spec.withTtl(LONG).withMinHold(MIN_HOLD));
		this.store.renew = Fate.FAIL_LATE;
		this.store.engine.checkAll();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		this.store.replyToAll();
		await().until(() -> this.store.kept.size() == 2);
		this.store.locks.renew(List.of(new LeaseRequest("k", this.store.holder("k"), LONG)));
		await().until(() -> state().remaining().compareTo(MIN_HOLD) <= 0);
	}

	@Test
	void requestAfterLostMessagesDoesNotProlongTheMinHold() {
		LockLease lease = this.template.acquire(this.spec.withTtl(LONG).withMinHold(MIN_HOLD));
		this.store.renew = Fate.DELAY_REQUEST;
		this.store.engine.checkAll();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		this.store.replyToAll();
		assertKeptForTheRestOfTheMinHold();
	}

	@Test
	void extensionOvertakenByTheReleaseDoesNotProlongTheMinHold() throws Exception {
		LockLease lease = this.template
			.acquire(this.spec.withTtl(Duration.ofSeconds(2)).withMinHold(MIN_HOLD).withRenew(false));
		this.store.renew = Fate.DELAY_REQUEST;
		Future<Boolean> extension = this.threads.submit(() -> lease.extend(LONG));
		await().until(() -> !this.store.renewals.isEmpty());
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		assertThatExceptionOfType(ExecutionException.class).isThrownBy(extension::get)
			.withCauseInstanceOf(LockStoreUnavailableException.class);
		this.store.replyToAll();
		assertKeptForTheRestOfTheMinHold();
	}

	@Test
	void renewalOvertakenByTheReleaseDoesNotEndALeaseThatWasPassedOn() throws Exception {
		LockSpec renewed = this.spec.withTtl(LONG);
		this.clock.suspend();
		LockLease lease = this.template.acquire(renewed);
		Future<LockLease> next = waitFor(renewed);
		this.store.renew = Fate.DELAY_REQUEST;
		this.store.engine.checkAll();
		lease.close();
		LockLease passed = next.get(5, TimeUnit.SECONDS);
		this.store.replyToAll();
		assertThat(passed.isHeld()).isTrue();
		assertThat(this.store.holder("k")).isNotNull();
		assertThat(this.store.releases).hasValue(0);
	}

	@Test
	void lossFoundByALateExtensionEndsALeaseThatWasPassedOn() throws Exception {
		LockSpec hard = this.spec.withTtl(LONG).withRenew(false);
		this.clock.suspend();
		LockLease lease = this.template.acquire(hard);
		Future<LockLease> next = waitFor(hard);
		this.store.renew = Fate.DELAY_REQUEST;
		Future<Boolean> extension = this.threads.submit(() -> lease.extend(TTL));
		await().until(() -> !this.store.renewals.isEmpty());
		lease.close();
		LockLease passed = next.get(5, TimeUnit.SECONDS);
		this.store.revocation = Fate.LOSE_REQUEST;
		this.store.locks.forceRelease("k");
		assertThatExceptionOfType(ExecutionException.class).isThrownBy(extension::get);
		assertThat(passed.isHeld()).isTrue();
		this.store.replyToAll();
		assertThat(passed.isHeld()).isFalse();
	}

	/**
	 * Redis drops the fraction of a millisecond.
	 */
	@Test
	void restOfTheMinHoldIsRoundedUp() {
		this.clock.suspend();
		LockLease lease = this.template.acquire(this.spec.withTtl(LONG).withMinHold(MIN_HOLD));
		this.clock.step(Duration.ofNanos(1_100_000));
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.KEPT);
		assertThat(this.store.kept).extracting(LeaseRequest::ttl).containsExactly(MIN_HOLD.minusMillis(1));
	}

	private void assertKeptForTheRestOfTheMinHold() {
		await().until(() -> this.store.kept.size() == 2);
		assertThat(state().remaining()).isLessThanOrEqualTo(MIN_HOLD);
	}

	@Test
	void extendedLeaseIsNotPassedOn() throws Exception {
		LockSpec hard = this.spec.withTtl(Duration.ofSeconds(1)).withRenew(false);
		LockLease lease = this.template.acquire(hard);
		Future<LockLease> next = waitFor(hard);
		assertThat(lease.extend(LONG)).isTrue();
		lease.close();
		assertThat(next.get(5, TimeUnit.SECONDS).remainingValidity()).isLessThanOrEqualTo(Duration.ofSeconds(1));
		assertThat(state().remaining()).isLessThanOrEqualTo(Duration.ofSeconds(1));
	}

	@Test
	void leaseWithAnUnconfirmedExtensionIsNotPassedOn() throws Exception {
		LockSpec renewed = this.spec.withTtl(Duration.ofSeconds(2));
		LockLease lease = this.template.acquire(renewed);
		Future<LockLease> next = waitFor(renewed);
		this.store.renew = Fate.LOSE_REPLY;
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(() -> lease.extend(LONG));
		this.store.renew = Fate.PASS;
		lease.close();
		assertThat(next.get(5, TimeUnit.SECONDS).isHeld()).isTrue();
		assertThat(state().remaining()).isLessThanOrEqualTo(Duration.ofSeconds(2));
	}

	@Test
	void leaseWithAMaxHoldIsPassedOnOnlyWhileMostOfItIsLeft() throws Exception {
		LockSpec brief = this.spec.withTtl(Duration.ofSeconds(10)).withMaxHold(Duration.ofSeconds(1));
		LockLease lease = this.template.acquire(brief);
		Future<LockLease> next = waitFor(brief);
		await().until(() -> lease.remainingValidity().compareTo(Duration.ofMillis(700)) < 0);
		this.clock.suspend();
		lease.close();
		assertThat(next.get(5, TimeUnit.SECONDS).remainingValidity()).isGreaterThan(Duration.ofMillis(850));
	}

	private Future<LockLease> waitFor(LockSpec wanted) {
		Future<LockLease> next = this.threads
			.submit(() -> this.template.acquire(wanted.withWaitTime(Duration.ofSeconds(5))));
		await().until(() -> this.template.activity(1).waiting() == 1);
		return next;
	}

	private int waiting() {
		return state().waiting();
	}

	private LockState state() {
		return this.store.locks.inspect("k").toCompletableFuture().join();
	}

	private static void afterSomeTimesToLive() {
		await().pollDelay(TTL.multipliedBy(4)).until(() -> true);
	}

	private static ConditionFactory await() {
		return Awaitility.await().pollInterval(Duration.ofMillis(5)).atMost(10, TimeUnit.SECONDS);
	}

}
