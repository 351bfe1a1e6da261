package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.ControlledStore.Fate;
import io.distributedlock.store.LeaseRequest;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a check after a reconnection that the store does not answer.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("boot-neutral")
class UnansweredChecksTests {

	private static final Duration SOON = Duration.ofMillis(600);

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	private final ControlledStore store = this.world.store;

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void holderLearnsOfItsLossSoonAfterTheStoreAnswersAgain(boolean renewed) {
		LockLease lease = hold(spec("k").withRenew(renewed));
		AtomicBoolean told = new AtomicBoolean();
		lease.onLost((lost) -> told.set(true));
		this.world.giveToAnother("k");
		failCheck();
		this.world.during(Duration.ofSeconds(3), lease::isHeld);
		this.store.renew = Fate.PASS;
		this.world.await(SOON, told::get);
		assertThat(lease.isHeld()).isFalse();
	}

	@Test
	void repeatedCheckProlongsNoLockAndEndsWithItsAnswer() {
		LockLease lease = hold(spec("k").withTtl(Duration.ofSeconds(30)).withRenew(false));
		failCheck();
		this.world.pass(10);
		this.store.renew = Fate.PASS;
		this.world.pass(SOON);
		this.store.renewals.clear();
		this.world.during(Duration.ofSeconds(2), lease::isHeld);
		assertThat(this.store.renewals).isEmpty();
		assertThat(this.store.locks.inspect("k").toCompletableFuture().join().remaining())
			.isLessThan(Duration.ofSeconds(18));
	}

	@Test
	void leaseThatWasPassedOnMeanwhileIsChecked() {
		LockLease first = hold(spec("k"));
		CompletableFuture<LockLease> next = this.world.template.acquireAsync(spec("k"));
		this.world.await(() -> this.world.template.activity(1).waiting() == 1);
		failCheck();
		first.close();
		LockLease passed = this.world.result(next);
		assertThat(this.store.releases).hasValue(0);
		this.world.giveToAnother("k");
		this.store.renew = Fate.PASS;
		this.world.await(SOON, () -> !passed.isHeld());
	}

	@Test
	void releasedLeaseIsNotCheckedAgain() {
		LockLease lease = hold(spec("k"));
		failCheck();
		lease.close();
		this.store.renewals.clear();
		this.world.pass(2);
		assertThat(this.store.renewals).isEmpty();
	}

	@Test
	void onlyLeasesWithoutAnAnswerAreCheckedAgain() {
		hold(spec("known"));
		hold(spec("unknown"));
		this.store.unsureOf = "unknown"::equals;
		this.store.engine.checkAll();
		this.store.renewals.clear();
		this.world.pass(SOON);
		assertThat(this.store.renewals).singleElement()
			.satisfies((batch) -> assertThat(batch).extracting(LeaseRequest::key).containsExactly("unknown"));
	}

	@Test
	void manyLeasesCostTwoRequestsASecondUntilTheStoreAnswers(CapturedOutput output) {
		List<LockLease> leases = IntStream.range(0, 5000).mapToObj((i) -> hold(spec("k" + i))).toList();
		this.world.giveToAnother("k4321");
		int logged = output.length();
		failCheck();
		this.store.renewals.clear();
		this.world.pass(5);
		assertThat(this.store.renewals).hasSize(10).allSatisfy((batch) -> assertThat(batch).hasSize(200));
		assertThat(output.length()).isEqualTo(logged);
		this.store.renew = Fate.PASS;
		this.store.renewals.clear();
		this.world.pass(SOON);
		assertThat(this.store.renewals).hasSize(25);
		assertThat(leases).filteredOn((lease) -> !lease.isHeld()).containsExactly(leases.get(4321));
		leases.forEach(LockLease::close);
	}

	private void failCheck() {
		this.store.renew = Fate.LOSE_REQUEST;
		this.store.engine.checkAll();
	}

	private LockLease hold(LockSpec spec) {
		return this.world.result(this.world.template.acquireAsync(spec));
	}

	private static LockSpec spec(String key) {
		return LockSpec.of(key).withTtl(Duration.ofHours(1)).withWaitTime(Duration.ofMinutes(1));
	}

}
