package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.LeaseRequest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.system.CapturedOutput;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the renewal and extension of leases, and for their loss if that fails.
 */
class LockTemplateRenewalTests extends AbstractLockTemplateTests {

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

	private Set<String> renewedKeys() {
		Set<String> renewed = new HashSet<>();
		this.store.renewals.forEach((batch) -> batch.stream().map(LeaseRequest::key).forEach(renewed::add));
		return renewed;
	}

}
