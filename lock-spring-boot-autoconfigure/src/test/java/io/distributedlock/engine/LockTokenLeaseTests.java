package io.distributedlock.engine;

import java.time.Duration;
import java.util.function.Consumer;

import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.LockToken;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.TokenOwner;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * For how long a lock token and its uses hold a lock, in simulated time. The {@code ttl}
 * of a use is 30 seconds.
 */
@Timeout(60)
@Tag("boot-neutral")
class LockTokenLeaseTests {

	private static final LockSpec SPEC = LockSpec.of("k");

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final LockTemplate locks = this.world.template;

	private final ControlledStore store = this.world.store;

	@Test
	void leaseThatWasTakenAwayBecomesNoLockToken() {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.giveToAnother("k");
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> lease.toLockToken(Duration.ofHours(1)));
		assertThat(this.store.holder("k")).isEqualTo(SimulatedLocks.OTHER);
	}

	@Test
	void useCountsFromItsRequest() {
		LockToken token = lockTokenFor(10);
		this.store.afterRenewal = () -> this.world.pause(5);
		use(token, (lease) -> assertThat(lease.remainingValidity().toSeconds()).isEqualTo(24));
	}

	@Test
	void lockOutlastsItsLockTokenUntilTheUseEnds() {
		use(lockTokenFor(10), (lease) -> {
			this.world.pass(45);
			assertThat(lease.isHeld()).isTrue();
			assertThat(this.world.isFree("k")).isFalse();
		});
		assertThat(this.world.isFree("k")).isTrue();
	}

	@Test
	void useWhoseGrantIsLostKeepsNoLaterUseOut() {
		LockToken token = lockTokenFor(3600);
		this.store.acquire = Fate.LOSE_REPLY;
		assertUseFailsAndLeavesOnlyTheLock(token);
	}

	@Test
	void useWhoseFirstRenewalIsLostKeepsNoLaterUseOut() {
		LockToken token = lockTokenFor(3600);
		this.store.renew = Fate.LOSE_REPLY;
		assertUseFailsAndLeavesOnlyTheLock(token);
	}

	private void assertUseFailsAndLeavesOnlyTheLock(LockToken token) {
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.locks.execute(SPEC, token, LockLease::key));
		this.world.await(() -> this.world.isFree(useKey()));
	}

	private LockToken lockTokenFor(int seconds) {
		return this.locks.acquire(SPEC).toLockToken(Duration.ofSeconds(seconds));
	}

	private String useKey() {
		return TokenOwner.parse(this.store.holder("k")).useKey();
	}

	private void use(LockToken token, Consumer<LockLease> code) {
		this.locks.execute(SPEC, token, (lease) -> {
			code.accept(lease);
			return null;
		});
	}

}
