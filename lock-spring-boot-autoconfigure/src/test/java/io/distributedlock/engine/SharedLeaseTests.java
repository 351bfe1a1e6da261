package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.LockLease;
import io.distributedlock.LockMode;
import io.distributedlock.LockSpec;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * If an instance has several holders of one lock, each has a lease of its own. Time is
 * simulated, and the {@code ttl} is 30 seconds.
 */
@Timeout(60)
@Tag("boot-neutral")
class SharedLeaseTests {

	private static final LockSpec SPEC = LockSpec.of("k").withWaitTime(Duration.ofMinutes(1));

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final ControlledStore store = this.world.store;

	static List<LockSpec> kinds() {
		return List.of(SPEC.withMode(LockMode.SHARED), SPEC.withPermits(3));
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void otherHoldersAreRenewedAfterOneHasLeft(LockSpec spec) {
		List<LockLease> leases = holdThree(spec);
		leases.get(0).release();
		this.world.pass(35);
		assertThat(leases).extracting(LockLease::isHeld).containsExactly(false, true, true);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void onlyTheHolderThatTheStoreHasDroppedLosesItsLease(LockSpec spec) {
		List<LockLease> leases = holdThree(spec);
		this.store.locks.release(List.copyOf(this.store.acquisitions).get(1));
		this.world.pass(10);
		assertThat(leases).extracting(LockLease::isHeld).containsExactly(true, false, true);
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void minHoldKeepsThePlacesOfHoldersThatHaveLeft(LockSpec spec) {
		holdThree(spec.withMinHold(Duration.ofSeconds(10))).forEach(LockLease::release);
		this.world.pass(9);
		assertThat(this.store.locks.inspect("k").toCompletableFuture().join().others()).hasSize(2);
		this.world.pass(2);
		assertThat(this.world.isFree("k")).isTrue();
	}

	@ParameterizedTest
	@MethodSource("kinds")
	void maxHoldEndsAllLeases(LockSpec spec) {
		List<LockLease> leases = holdThree(spec.withMaxHold(Duration.ofSeconds(45)));
		this.world.pass(45);
		assertThat(leases).noneMatch(LockLease::isHeld);
		assertThat(this.world.isFree("k")).isTrue();
	}

	private List<LockLease> holdThree(LockSpec spec) {
		return Stream.generate(() -> this.world.template.acquireAsync(spec).join()).limit(3).toList();
	}

}
