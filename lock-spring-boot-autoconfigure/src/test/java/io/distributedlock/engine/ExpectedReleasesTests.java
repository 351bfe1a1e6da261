package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ThreadBoundLease;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ExpectedReleases}, in simulated time.
 */
@Tag("boot-neutral")
class ExpectedReleasesTests {

	private static final LockSpec LOCK = LockSpec.of("index");

	private static final LockSpec NO_WAIT = LOCK.withWaitTime(Duration.ZERO);

	private final SimulatedLocks world = new SimulatedLocks();

	private final CompletableFuture<Boolean> briefWait = new CompletableFuture<>();

	static List<LockSpec> impatient() {
		return List.of(NO_WAIT, NO_WAIT.withFair(true), LOCK.withWaitTime(Duration.ofMillis(10)),
				LOCK.withMaxWaiters(0));
	}

	@AfterEach
	void stop() {
		this.world.close();
	}

	@ParameterizedTest
	@MethodSource("impatient")
	void callerGetsALockThatIsReleasedInTime(LockSpec spec) {
		LockLease cancelled = holdCancelled(spec);
		CompletableFuture<Optional<LockLease>> next = this.world.template.tryAcquireAsync(spec);
		this.world.pass(0.09);
		assertThat(next).isNotDone();
		cancelled.releaseAsync();
		assertThat(this.world.awaitResult(next)).isPresent();
	}

	@ParameterizedTest
	@MethodSource("impatient")
	void callerInheritsNoLongWait(LockSpec spec) {
		holdCancelled(spec);
		CompletableFuture<Optional<LockLease>> next = this.world.template.tryAcquireAsync(spec);
		this.world.pass(0.11);
		assertThat(next).isCompletedWithValue(Optional.empty());
	}

	@Test
	void longerWaitTimeStays() {
		holdCancelled(LOCK);
		CompletableFuture<LockLease> next = this.world.template.acquireAsync(LOCK.withWaitTime(Duration.ofSeconds(2)));
		this.world.pass(1.9);
		assertThat(next).isNotDone();
	}

	@Test
	void freePermitIsGrantedAtOnce() {
		holdCancelled(NO_WAIT.withPermits(2));
		assertThat(this.world.result(this.world.template.tryAcquireAsync(NO_WAIT.withPermits(2)))).isPresent();
	}

	@Test
	void callerIsRefusedAtOnceAfterTheBriefWait() {
		holdCancelled(NO_WAIT);
		this.briefWait.complete(false);
		assertThat(this.world.result(this.world.template.tryAcquireAsync(NO_WAIT))).isEmpty();
	}

	private LockLease holdCancelled(LockSpec spec) {
		LockLease lease = this.world.result(this.world.template.acquireAsync(spec));
		ThreadBoundLease.expectRelease(lease, this.briefWait);
		return lease;
	}

}
