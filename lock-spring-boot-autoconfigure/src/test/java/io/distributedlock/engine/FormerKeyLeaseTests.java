package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;

import io.distributedlock.KeySpellings;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * A lease with former keys needs each of its keys. Time is simulated, and the {@code ttl}
 * is 30 seconds.
 */
@Timeout(60)
@Tag("boot-neutral")
class FormerKeyLeaseTests {

	private static final List<String> KEYS = List.of("k", "former", "oldest");

	private static final LockSpec SPEC = KeySpellings.add(LockSpec.of("k"), KEYS.subList(1, 3));

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final LockTemplate locks = this.world.template;

	@ParameterizedTest
	@FieldSource("KEYS")
	void callerIsRefusedAndHoldsNothingIfOneKeyIsBusy(String busy) {
		this.world.takeElsewhere(busy);
		assertThat(this.locks.tryAcquire(SPEC)).isEmpty();
		assertThat(KEYS).filteredOn((key) -> !this.world.isFree(key)).containsExactly(busy);
	}

	@ParameterizedTest
	@FieldSource("KEYS")
	void renewalTellsThatOneKeyWasTakenAway(String taken) {
		List<LockLease> leases = List.of(this.locks.acquire(SPEC), this.locks.acquire(LockSpec.of("other")));
		this.world.giveToAnother(taken);
		this.world.pass(10);
		assertThat(leases).extracting(LockLease::isHeld).containsExactly(false, true);
	}

	@ParameterizedTest
	@FieldSource("KEYS")
	void leaseRunsOutIfTheStoreCannotConfirmOneKey(String doubtful) {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.store.unsureOf = doubtful::equals;
		this.world.pass(30);
		assertThat(lease.isHeld()).isFalse();
	}

	@ParameterizedTest
	@FieldSource("KEYS")
	void releaseTellsThatOneKeyWasTakenAway(String taken) {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.giveToAnother(taken);
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
	}

	@ParameterizedTest
	@FieldSource("KEYS")
	void leaseThatLacksOneKeyBecomesNoLockToken(String taken) {
		LockLease lease = this.locks.acquire(SPEC);
		this.world.giveToAnother(taken);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> lease.toLockToken(Duration.ofHours(1)));
	}

}
