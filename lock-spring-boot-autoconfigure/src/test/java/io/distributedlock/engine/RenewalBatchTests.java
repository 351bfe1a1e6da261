package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;

import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockMode;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;
import io.distributedlock.store.TokenOwner;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * If one renewal covers several leases, or both locks of a lock token, the reply for each
 * key counts. Time is simulated, and the {@code ttl} is 30 seconds.
 */
@Timeout(60)
@Tag("boot-neutral")
class RenewalBatchTests {

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final LockTemplate locks = this.world.template;

	private final ControlledStore store = this.world.store;

	@ParameterizedTest
	@ValueSource(strings = { "a", "b" })
	void onlyTheLeaseThatWasTakenAwayIsLost(String taken) {
		List<LockLease> leases = holdTwo();
		this.world.giveToAnother(taken);
		this.world.pass(10);
		assertThat(this.store.renewals).singleElement().matches((batch) -> batch.size() == 2);
		assertThat(leases).filteredOn((lease) -> !lease.isHeld()).extracting(LockLease::key).containsExactly(taken);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "b" })
	void onlyTheLeaseThatTheStoreCannotConfirmRunsOut(String doubtful) {
		List<LockLease> leases = holdTwo();
		this.store.unsureOf = doubtful::equals;
		this.world.pass(30);
		assertThat(leases).filteredOn((lease) -> !lease.isHeld()).extracting(LockLease::key).containsExactly(doubtful);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "b" })
	void onlyTheLeaseThatTheStoreConfirmsIsTrustedAfterASuspension(String doubtful) {
		List<LockLease> leases = holdTwo();
		this.store.unsureOf = doubtful::equals;
		this.world.suspend(10);
		this.world.pass(1);
		assertThat(leases).filteredOn((lease) -> !lease.isHeld()).extracting(LockLease::key).containsExactly(doubtful);
	}

	@ParameterizedTest
	@ValueSource(strings = { "a", "b" })
	void eachLeaseIsRenewedForItsOwnTime(String limited) {
		List<LockLease> leases = List.of("a", "b")
			.stream()
			.map((key) -> LockSpec.of(key).withMaxHold(Duration.ofSeconds(key.equals(limited) ? 35 : 3600)))
			.map(this.locks::acquire)
			.toList();
		this.world.pass(10);
		assertThat(leases).allSatisfy((lease) -> assertThat(lease.remainingValidity().toSeconds())
			.isEqualTo(lease.key().equals(limited) ? 24 : 29));
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void useOfALockTokenIsLostWithItsLockOrWithItsUseKey(boolean useKey) {
		LockSpec spec = LockSpec.of("k");
		LockToken token = this.locks.acquire(spec).toLockToken(Duration.ofHours(1));
		String taken = useKey ? TokenOwner.parse(this.store.holder("k")).useKey() : "k";
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.locks.execute(spec, token, (use) -> {
			this.world.giveToAnother(taken);
			this.world.pass(10);
			assertThat(use.isHeld()).isFalse();
			use.ensureHeld();
			return null;
		}));
	}

	private List<LockLease> holdTwo() {
		return List.of(this.locks.acquire(LockSpec.of("a")),
				this.locks.acquire(LockSpec.of("b").withMode(LockMode.SHARED)));
	}

}
