package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.Note;
import io.distributedlock.store.NoteText;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * When a long hold causes a warning, in simulated time. The {@code ttl} is 30 seconds.
 */
@Timeout(60)
@Tag("boot-neutral")
class StuckHoldersTests {

	private static final LockSpec SPEC = LockSpec.of("order", 42);

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	@AutoClose
	private final SimulatedLocks world = new SimulatedLocks();

	@Test
	void holderThatOutlastsItsTtlIsReportedOnceIfCallersWaitInVain() {
		hold(SPEC, 31);
		assertThat(warnings()).isEmpty();
		waitInVain(SPEC);
		waitInVain(SPEC);
		// A shutdown logs the warnings that await their summary
		this.world.template.stop();
		assertThat(warnings()).singleElement().asString().contains("'order::42'");
	}

	@Test
	void holderOfAnotherInstanceIsReported() {
		holdElsewhere();
		this.world.pass(31);
		waitInVain(SPEC);
		assertThat(warnings()).singleElement().asString().contains("'order::42'", "Orders.pay()");
	}

	@Test
	void holderWithinItsTtlIsNotReported() {
		hold(SPEC, 29);
		waitInVain(SPEC);
		assertThat(warnings()).isEmpty();
	}

	@Test
	void holderOfAnotherInstanceWithinItsTtlIsNotReported() {
		holdElsewhere();
		this.world.pass(29);
		waitInVain(SPEC);
		assertThat(warnings()).isEmpty();
	}

	@Test
	void leaderIsNotReported() {
		hold(SPEC.withReleaseAtStop(true), 31);
		waitInVain(SPEC);
		assertThat(warnings()).isEmpty();
	}

	@Test
	void candidateForLeaderReportsNobody() {
		hold(SPEC, 31);
		waitInVain(SPEC.withReleaseAtStop(true));
		assertThat(warnings()).isEmpty();
	}

	@Test
	void holdBeyondTheConfiguredLimitIsReportedOnceWithoutAWaiter() {
		hold(SPEC, 119);
		assertThat(this.log.warnings()).isEmpty();
		this.world.pass(5);
		this.world.template.stop();
		assertThat(this.log.warnings()).filteredOn((warning) -> warning.startsWith("Lock 'order::42'")).hasSize(1);
	}

	private void hold(LockSpec spec, int seconds) {
		this.world.template.acquireAsync(spec).join();
		this.world.pass(seconds);
	}

	private void holdElsewhere() {
		this.world.store.locks.acquire(new LeaseRequest(SPEC.key(), SimulatedLocks.OTHER, Duration.ofDays(1)), false);
		String line = NoteText.line("holder", SimulatedLocks.OTHER, "Orders.pay()", "worker",
				this.world.currentTimeMillis(), null, null, Duration.ofSeconds(30).toMillis(), 0);
		this.world.store.notes()
			.write(Map.of(SPEC.key(), new Note("other@host/1:random", 1, line)), Duration.ofDays(1));
	}

	private void waitInVain(LockSpec spec) {
		CompletableFuture<?> call = this.world.template.acquireAsync(spec.withWaitTime(Duration.ofMillis(1)));
		this.world.pass(0.002);
		assertThat(call).failsWithin(Duration.ofSeconds(20))
			.withThrowableThat()
			.withCauseInstanceOf(LockNotAcquiredException.class);
	}

	private List<String> warnings() {
		return this.log.warnings().stream().filter((warning) -> warning.startsWith("The holder of lock")).toList();
	}

}
