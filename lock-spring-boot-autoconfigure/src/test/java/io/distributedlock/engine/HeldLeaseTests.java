package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockSpec;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * Tests for the renewals and the validity of a lease, with a clock that the test moves.
 */
class HeldLeaseTests {

	private static final Duration TTL = Duration.ofSeconds(3);

	private static final long INTERVAL = TTL.dividedBy(3).toNanos();

	private static final long LATE = Duration.ofMillis(10).toNanos();

	private final HeldLease lease = lease(TTL);

	@Test
	void renewalsDoNotFallBehindWhenTheTimerIsLate() {
		for (int i = 1; i <= 1000; i++) {
			long now = this.lease.nextAction() + LATE;
			assertThat(now).as("time of renewal %d", i).isEqualTo(i * INTERVAL + LATE);
			assertThat(this.lease.isRenewalDue(now)).isTrue();
			this.lease.planNextRenewal(now);
			assertThat(this.lease.confirm(now, TTL, now)).isTrue();
		}
	}

	@Test
	void missedRenewalsAreNotMadeUpFor() {
		long now = 2 * INTERVAL + LATE;
		this.lease.planNextRenewal(now);
		assertThat(this.lease.nextAction()).isEqualTo(RenewableLease.endOfValidity(0, TTL));
		assertThat(this.lease.confirm(now, TTL, now)).isTrue();
		assertThat(this.lease.nextAction()).isEqualTo(now + INTERVAL);
	}

	@Test
	void longLeaseIsRenewedAtMostHalfASecondEarly() {
		HeldLease longLease = lease(Duration.ofSeconds(30));
		assertThat(longLease.isRenewalDue(Duration.ofMillis(9499).toNanos())).isFalse();
		assertThat(longLease.isRenewalDue(Duration.ofMillis(9500).toNanos())).isTrue();
	}

	@Test
	void failedRenewalIsRepeatedWithinASecondButNotAtOnce() {
		HeldLease longLease = lease(Duration.ofSeconds(30));
		long failedAt = Duration.ofSeconds(10).toNanos();
		longLease.planRetry(failedAt);
		assertThat(longLease.isRenewalDue(failedAt + Duration.ofMillis(499).toNanos())).isFalse();
		assertThat(longLease.nextAction()).isEqualTo(failedAt + Duration.ofSeconds(1).toNanos());
		this.lease.planRetry(INTERVAL);
		assertThat(this.lease.isRenewalDue(INTERVAL + INTERVAL / 4 - 1)).isFalse();
		assertThat(this.lease.nextAction()).isEqualTo(INTERVAL + INTERVAL / 2);
	}

	@Test
	void validityCountsFromTheRequestAndNotFromTheReply() {
		long repliedAt = INTERVAL + Duration.ofMillis(500).toNanos();
		assertThat(this.lease.confirm(INTERVAL, TTL, repliedAt)).isTrue();
		assertThat(this.lease.remainingValidity(repliedAt))
			.isEqualTo(TTL.minusMillis(500).minus(TTL.dividedBy(100)).minusMillis(2));
	}

	@Test
	void lateReplyDoesNotReviveTheLease() {
		long end = RenewableLease.endOfValidity(0, TTL);
		assertThat(this.lease.isHeld(end - 1)).isTrue();
		assertThat(this.lease.confirm(end - 1, TTL, end)).isFalse();
		assertThat(this.lease.isHeld(end)).isFalse();
	}

	@Test
	void repliesOutOfOrderNeverShortenTheLease() {
		assertThat(this.lease.confirm(2 * INTERVAL, TTL, 2 * INTERVAL + LATE)).isTrue();
		assertThat(this.lease.confirm(INTERVAL, TTL, 2 * INTERVAL + 2 * LATE)).isTrue();
		assertThat(this.lease.isHeld(RenewableLease.endOfValidity(2 * INTERVAL, TTL) - 1)).isTrue();
	}

	@Test
	void leaseCannotBeEnteredAfterItsLastHoldHasEnded() {
		assertThat(this.lease.enter()).isTrue();
		assertThat(this.lease.leave()).isFalse();
		assertThat(this.lease.enter()).isTrue();
		assertThat(this.lease.leave()).isFalse();
		assertThat(this.lease.leave()).isTrue();
		assertThat(this.lease.enter()).isFalse();
		assertThat(this.lease.isEntered()).isFalse();
	}

	@Test
	void detachedLeaseCannotBeEntered() {
		assertThat(this.lease.detach()).isTrue();
		assertThat(this.lease.enter()).isFalse();
		assertThat(this.lease.isAttached()).isFalse();
		assertThat(this.lease.leave()).as("last of the holds").isTrue();
	}

	@Test
	void failedReactionDoesNotStopTheOthers() {
		LeaseHandle hold = LeaseHandle.detached(this.lease, mock(LeaseOperations.class));
		List<String> reactions = new ArrayList<>();
		this.lease.react(hold, () -> {
			throw new IllegalStateException("broken");
		});
		this.lease.react(hold, () -> {
			throw new StackOverflowError("deep");
		});
		this.lease.react(hold, () -> reactions.add("last"));
		assertThat(this.lease.markLost(new Loss("a test", Loss.Kind.OTHER))).isTrue();
		this.lease.reactToLoss();
		assertThat(reactions).containsExactly("last");
	}

	private static HeldLease lease(Duration ttl) {
		LockSpec spec = LockSpec.of("k").withTtl(ttl).withRenew(true);
		QueueKey queueKey = QueueKey.of(spec, LockSettings.defaults());
		Waiter waiter = new Waiter(queueKey, spec, Thread.currentThread(), 0, 0);
		HeldLease lease = new HeldLease(new Contender(queueKey, "owner", Duration.ZERO), 1, 0, 0);
		lease.giveTo(waiter);
		return lease;
	}

}
