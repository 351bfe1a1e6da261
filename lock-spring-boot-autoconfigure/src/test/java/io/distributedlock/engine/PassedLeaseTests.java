package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * What a caller inherits with a lease that another caller of its instance passes on. Time
 * is simulated, and the {@code ttl} is 30 seconds. A lease is passed on only soon after
 * its grant, so a test ages it by delaying that grant.
 */
@Timeout(60)
@Tag("boot-neutral")
class PassedLeaseTests {

	private static final LockSpec SPEC = LockSpec.of("k").withWaitTime(Duration.ofMinutes(1));

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final ControlledStore store = this.world.store;

	private CompletableFuture<LockLease> next;

	@Test
	void leaseKeepsItsEnd() {
		assertThat(passOn(grantAfter(5, SPEC)).remainingValidity().toSeconds()).isEqualTo(24);
	}

	@Test
	void leaseIsRenewedWhenTheFirstHolderWouldHaveRenewedIt() {
		LockLease lease = passOn(grantAfter(5, SPEC));
		this.world.pass(5);
		assertThat(lease.remainingValidity().toSeconds()).isEqualTo(29);
	}

	@ParameterizedTest
	@CsvSource({ "true, 16", "false, 5" })
	void leaseOfWhichTooLittleIsLeftGoesBackToTheStore(boolean renew, int age) {
		// A renewal would make the lease fresh
		this.store.renew = Fate.DELAY_REQUEST;
		grantAfter(age, SPEC.withRenew(renew)).release();
		assertThat(this.world.result(this.next).remainingValidity().toSeconds()).isEqualTo(29);
	}

	@Test
	void leaseGoesBackToTheStoreAHundredMillisecondsAfterItsGrant() {
		LockLease first = grantAfter(0, SPEC);
		CompletableFuture<LockLease> third = this.world.template.acquireAsync(SPEC);
		this.world.pass(Duration.ofMillis(99));
		LockLease second = passOn(first);
		this.world.pass(Duration.ofMillis(1));
		second.release();
		assertThat(this.store.releases).hasValue(1);
		assertThat(this.world.awaitResult(third).isHeld()).isTrue();
	}

	@Test
	void leaseThatTheStoreMayHaveExtendedGoesBackToTheStore() {
		LockLease first = grantAfter(0, SPEC);
		this.store.renew = Fate.LOSE_REPLY;
		catchThrowable(() -> first.extend(Duration.ofHours(1)));
		first.release();
		assertThat(this.store.releases).hasValue(1);
	}

	@Test
	void renewalOfTheFirstHolderCountsForTheNext() {
		LockLease lease = passOnDuringARenewal();
		this.store.replyToAll();
		assertThat(lease.remainingValidity().toSeconds()).isEqualTo(29);
	}

	@Test
	void lossThatARenewalOfTheFirstHolderFindsEndsTheLease() {
		LockLease lease = passOnDuringARenewal();
		this.world.giveToAnother("k");
		this.store.replyToAll();
		assertThat(lease.isHeld()).isFalse();
	}

	@Test
	void lateRenewalOfTheFirstHolderDoesNotProlongTheTimeForWhichTheNextKeepsTheLock() {
		LockLease lease = passOnDuringARenewal();
		lease.keepFor(Duration.ofSeconds(5));
		lease.release();
		this.store.replyToAll();
		this.world.pass(6);
		assertThat(this.world.isFree("k")).isTrue();
	}

	private LockLease passOnDuringARenewal() {
		this.store.renew = Fate.DELAY_REQUEST;
		LockLease first = grantAfter(10, SPEC);
		this.world.pass(0.01);
		assertThat(this.store.renewals).hasSize(1);
		return passOn(first);
	}

	/**
	 * Let two callers wait, and return the lease of the first.
	 */
	private LockLease grantAfter(int seconds, LockSpec spec) {
		this.store.acquire = Fate.DELAY_REPLY;
		CompletableFuture<LockLease> first = this.world.template.acquireAsync(spec);
		this.next = this.world.template.acquireAsync(spec);
		this.world.pause(seconds);
		this.store.replyToNext();
		this.store.acquire = Fate.PASS;
		return this.world.result(first);
	}

	private LockLease passOn(LockLease first) {
		first.release();
		assertThat(this.store.releases).hasValue(0);
		return this.world.result(this.next);
	}

}
