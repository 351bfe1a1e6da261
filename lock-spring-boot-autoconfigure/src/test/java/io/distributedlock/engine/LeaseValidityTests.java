package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.OnLost;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * For how long a holder may rely on its lease, in simulated time. The {@code ttl} is 30
 * seconds.
 */
@Timeout(60)
@Tag("boot-neutral")
class LeaseValidityTests {

	private static final LockSpec SPEC = LockSpec.of("k");

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final LockTemplate locks = this.world.template;

	private final ControlledStore store = this.world.store;

	@Test
	void leaseIsRenewedAtEveryThirdOfItsTtl() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			this.world.pass(95);
			assertThat(lease.isHeld()).isTrue();
			assertThat(this.world.isFree("k")).isFalse();
			assertThat(this.store.renewals).hasSize(9);
		}
	}

	@Test
	void failedRenewalIsRepeatedBeforeTheLeaseRunsOut() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			this.store.renew = Fate.LOSE_REQUEST;
			this.world.pass(25);
			this.store.renew = Fate.PASS;
			this.world.pass(2);
			assertThat(lease.remainingValidity()).isGreaterThan(Duration.ofSeconds(25));
		}
	}

	@Test
	void renewalIsRepeatedIfTheStoreCannotTellWhoHoldsTheLock() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			this.store.unsureOf = (key) -> true;
			this.world.pass(25);
			assertThat(lease.remainingValidity()).isPositive().isLessThan(Duration.ofSeconds(5));
			this.store.unsureOf = (key) -> false;
			this.world.pass(2);
			assertThat(lease.remainingValidity()).isGreaterThan(Duration.ofSeconds(25));
		}
	}

	@Test
	void renewalWithoutAReplyDoesNotHoldBackTheNextOne() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			this.store.renew = Fate.DELAY_REQUEST;
			this.world.pass(15);
			this.store.renew = Fate.PASS;
			this.world.pass(20);
			assertThat(lease.isHeld()).isTrue();
		}
	}

	@Test
	void holderThatCannotRenewLearnsOfTheLossBeforeTheStoreFreesTheLock() {
		LockLease lease = this.locks.acquire(SPEC);
		CompletableFuture<LockLease> told = new CompletableFuture<>();
		lease.onLost(told::complete);
		this.store.renew = Fate.LOSE_REQUEST;
		this.world.pass(29.5);
		assertThat(lease.isHeld()).isTrue();
		this.world.pass(0.25);
		this.world.pass(0);
		assertThat(told).isCompleted();
		assertThat(this.world.isFree("k")).isFalse();
		assertLost(lease);
	}

	@Test
	void holderLearnsWithinAThirdOfTheTtlThatItsLockWasTakenAway() {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.giveToAnother("k");
		this.world.pass(10);
		assertLost(lease);
		assertThat(this.store.holder("k")).isEqualTo(SimulatedLocks.OTHER);
	}

	@Test
	void holderThatHasPausedForItsTtlKnowsOfTheLossAtOnce() {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.pause(29.8);
		assertLost(lease);
	}

	@Test
	void validityCountsFromTheRequestForARenewal() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			this.store.renew = Fate.DELAY_REPLY;
			this.world.pass(15);
			this.store.replyToAll();
			assertThat(lease.remainingValidity()).isBetween(Duration.ofSeconds(20), Duration.ofSeconds(25));
		}
	}

	@Test
	void validityCountsFromTheRequestForTheLock() {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> call = this.locks.acquireAsync(SPEC.withWaitTime(Duration.ofMinutes(1)));
		this.world.pause(5);
		this.store.replyToAll();
		try (LockLease lease = this.world.result(call)) {
			assertThat(lease.remainingValidity()).isBetween(Duration.ofSeconds(20), Duration.ofSeconds(25));
		}
	}

	@ParameterizedTest
	@ValueSource(ints = { 25, 35 })
	void grantThatHasNearlyRunOutIsRequestedAgain(int delay) {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> call = this.locks.acquireAsync(SPEC.withWaitTime(Duration.ofMinutes(1)));
		this.store.acquire = Fate.PASS;
		this.world.pause(delay);
		this.store.replyToAll();
		this.world.await(call::isDone);
		assertThat(this.world.result(call).remainingValidity()).isGreaterThan(Duration.ofSeconds(20));
	}

	@ParameterizedTest
	@CsvSource({ "false, 5", "true, 20" })
	void nextCallerOfTheSameInstanceGetsNoLeaseThatIsUsedUp(boolean renew, int held) {
		LockSpec spec = SPEC.withRenew(renew).withWaitTime(Duration.ofMinutes(1));
		LockLease first = this.locks.acquire(spec);
		CompletableFuture<LockLease> next = this.locks.acquireAsync(spec);
		this.world.pause(held);
		first.close();
		assertThat(this.world.result(next).remainingValidity()).isGreaterThan(Duration.ofSeconds(27));
	}

	@Test
	void nextCallerOfTheSameInstanceDoesNotInheritAnExtension() {
		LockSpec spec = SPEC.withRenew(false).withWaitTime(Duration.ofMinutes(1));
		LockLease first = this.locks.acquire(spec);
		CompletableFuture<LockLease> next = this.locks.acquireAsync(spec);
		first.extend(Duration.ofHours(1));
		first.close();
		this.world.pass(0);
		assertThat(next).isCompleted();
		this.world.pass(31);
		assertThat(this.world.isFree("k")).isTrue();
	}

	@Test
	void nextCallerOfTheSameInstanceGetsNoLeaseThatASuspensionHasEnded() {
		LockSpec spec = SPEC.withWaitTime(Duration.ofMinutes(1));
		LockLease first = this.locks.acquire(spec);
		CompletableFuture<LockLease> next = this.locks.acquireAsync(spec);
		this.world.pass(1);
		this.world.suspend(60);
		this.world.giveToAnother("k");
		assertThat(first.release()).isEqualTo(ReleaseOutcome.LOST);
		assertThat(this.locks.activity(0).holding()).isZero();
		assertThat(next).isNotDone();
	}

	@Test
	void grantFromBeforeASuspensionIsNotBelieved() {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> call = this.locks.acquireAsync(SPEC.withWaitTime(Duration.ofMinutes(1)));
		this.store.acquire = Fate.PASS;
		this.world.pause(0.1);
		this.world.suspend(60);
		this.world.giveToAnother("k");
		this.store.replyToAll();
		assertStillWaiting(call);
	}

	@Test
	void grantOfALockThatWasReleasedByForceIsNotBelieved() {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> call = this.locks.acquireAsync(SPEC.withWaitTime(Duration.ofMinutes(1)));
		this.store.acquire = Fate.PASS;
		String owner = this.store.holder("k");
		this.world.pause(0.1);
		this.world.giveToAnother("k");
		this.store.engine.revoked(owner);
		this.store.replyToAll();
		assertStillWaiting(call);
	}

	@Test
	void messageAloneLetsNoWaiterIn() {
		this.world.giveToAnother("k");
		CompletableFuture<LockLease> call = this.locks.acquireAsync(SPEC.withWaitTime(Duration.ofMinutes(1)));
		this.store.engine.hinted(this.store.acquisitions.element().owner());
		assertStillWaiting(call);
	}

	@Test
	void lateRenewalDoesNotReviveALease() {
		LockLease lease = this.locks.acquire(SPEC);
		this.store.renew = Fate.DELAY_REPLY;
		this.world.pass(15);
		this.world.pause(15);
		this.store.replyToAll();
		assertLost(lease);
	}

	@Test
	void leaseWithoutRenewalEndsWithItsTtl() {
		LockLease lease = this.locks.acquire(SPEC.withRenew(false));
		this.world.pass(29);
		assertThat(lease.isHeld()).isTrue();
		this.world.pass(1);
		assertThat(this.world.isFree("k")).isTrue();
		assertLost(lease);
	}

	@Test
	void leaseEndsWithItsMaxHold() {
		LockLease lease = this.locks.acquire(SPEC.withMaxHold(Duration.ofSeconds(65)));
		this.world.pass(64);
		assertThat(lease.isHeld()).isTrue();
		this.world.pass(1);
		assertThat(this.world.isFree("k")).isTrue();
		assertLost(lease);
	}

	@Test
	void deadHolderKeepsTheLockForItsTtlAndNotForItsMaxHold() {
		try (LockLease lease = this.locks.acquire(SPEC.withMaxHold(Duration.ofHours(1)))) {
			this.world.pass(15);
			this.store.renew = Fate.LOSE_REQUEST;
			this.world.pass(30);
			assertThat(this.world.isFree("k")).isTrue();
		}
	}

	@Test
	void callbackThatIsAddedAfterTheLossRunsAtOnce() {
		try (LockLease lease = this.locks.acquire(SPEC.withRenew(false))) {
			this.world.pass(30);
			CompletableFuture<LockLease> first = new CompletableFuture<>();
			CompletableFuture<LockLease> second = new CompletableFuture<>();
			lease.onLost(first::complete);
			lease.onLost(second::complete);
			this.world.pass(0);
			assertThat(CompletableFuture.allOf(first, second)).isCompleted();
		}
	}

	@Test
	void leaseIsNotRenewedAfterItsThreadHasEnded() throws InterruptedException {
		Thread holder = new Thread(() -> this.locks.acquire(SPEC));
		holder.start();
		holder.join();
		assertThat(this.world.isFree("k")).isFalse();
		this.world.pass(30);
		assertThat(this.world.isFree("k")).isTrue();
	}

	@Test
	void detachedLeaseIsRenewedAfterItsThreadHasEnded() throws InterruptedException {
		Thread holder = new Thread(() -> this.locks.acquire(SPEC).detach());
		holder.start();
		holder.join();
		this.world.pass(35);
		assertThat(this.world.isFree("k")).isFalse();
	}

	@Test
	void lossInterruptsTheHolderThatAsksForIt() {
		try (LockLease lease = this.locks.acquire(SPEC.withRenew(false).withOnLost(OnLost.INTERRUPT))) {
			this.world.pass(30);
			assertThat(Thread.interrupted()).isTrue();
		}
	}

	@Test
	void lossInterruptsNoOtherHolder() {
		try (LockLease lease = this.locks.acquire(SPEC.withRenew(false))) {
			this.locks.acquire(SPEC.withOnLost(OnLost.INTERRUPT)).close();
			this.world.pass(30);
			assertThat(Thread.interrupted()).isFalse();
		}
	}

	@Test
	void extensionProlongsALeaseAndNeverShortensIt() {
		try (LockLease lease = this.locks.acquire(SPEC.withRenew(false))) {
			assertThat(lease.extend(Duration.ofSeconds(60))).isTrue();
			assertThat(lease.extend(Duration.ofSeconds(1))).isTrue();
			this.world.pass(55);
			assertThat(lease.isHeld()).isTrue();
			assertThat(this.world.isFree("k")).isFalse();
		}
	}

	@Test
	void extensionBeyondTheMaxHoldIsRefused() {
		try (LockLease lease = this.locks.acquire(SPEC.withMaxHold(Duration.ofSeconds(60)))) {
			this.world.pass(5);
			assertThat(lease.extend(Duration.ofSeconds(56))).isFalse();
			assertThat(lease.extend(Duration.ofSeconds(54))).isTrue();
		}
	}

	@Test
	void leaseThatWasTakenAwayIsNotExtended() {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.giveToAnother("k");
		assertThat(lease.extend(Duration.ofSeconds(60))).isFalse();
		assertLost(lease);
	}

	@Test
	void unconfirmedExtensionLeavesTheLeaseAsItWas() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			Duration before = lease.remainingValidity();
			this.store.unsureOf = (key) -> true;
			assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> lease.extend(Duration.ofSeconds(60)));
			assertThat(lease.remainingValidity()).isEqualTo(before);
		}
	}

	@Test
	void lockThatWasTakenDuringASuspensionIsLost() {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.pass(1);
		this.world.giveToAnother("k");
		this.world.suspend(60);
		assertLost(lease);
	}

	@Test
	void leaseIsNotTrustedAfterASuspensionWhileTheStoreCannotTellWhoHoldsTheLock() {
		try (LockLease lease = this.locks.acquire(SPEC)) {
			this.world.pass(1);
			this.store.unsureOf = (key) -> true;
			this.world.suspend(5);
			assertThat(lease.isHeld()).isFalse();
		}
	}

	@Test
	void storeKeepsTheLockForAsLongAsItsHolderTrustsItAfterASuspension() {
		try (LockLease lease = this.locks.acquire(SPEC.withRenew(false))) {
			this.world.pass(1);
			this.world.suspend(20);
			this.world.pass(20);
			assertThat(lease.isHeld()).isTrue();
			assertThat(this.world.isFree("k")).isFalse();
		}
	}

	@Test
	void idleHolderLearnsOfALossDuringASuspension() {
		try (LockLease lease = this.locks.acquire(SPEC.withRenew(false))) {
			CompletableFuture<LockLease> told = new CompletableFuture<>();
			lease.onLost(told::complete);
			this.world.pass(1);
			this.world.giveToAnother("k");
			this.world.suspend(60);
			this.world.pass(1);
			this.world.pass(0);
			assertThat(told).isCompleted();
		}
	}

	private void assertStillWaiting(CompletableFuture<LockLease> call) {
		this.world.await(() -> call.isDone() || this.store.acquisitions.size() > 1);
		assertThat(call).isNotDone();
		assertThat(this.locks.activity(0).holding()).isZero();
	}

	private void assertLost(LockLease lease) {
		assertThat(lease.isHeld()).isFalse();
		assertThat(lease.remainingValidity()).isZero();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(lease::ensureHeld);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.locks::ensureNoneLost);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.locks.acquire(SPEC));
		assertThat(lease.extend(Duration.ofSeconds(1))).isFalse();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
	}

}
