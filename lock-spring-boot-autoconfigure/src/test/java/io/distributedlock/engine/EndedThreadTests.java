package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.testsupport.OwnLog;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A holder's thread ends just when the {@link LeaseWatch} is about to renew its lease.
 */
@Tag("boot-neutral")
class EndedThreadTests {

	@AutoClose
	private final OwnLog log = new OwnLog();

	private final SimulatedTime time = new SimulatedTime();

	private final AtomicBoolean renewalIsDue = new AtomicBoolean();

	private final CompletableFuture<Void> mayEnd = new CompletableFuture<>();

	private Thread holder;

	@Test
	void threadThatHasReleasedItsLockCausesNoWarning() {
		endDuringTheSweep(LockLease::close);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void threadThatHasKeptItsLockCausesAWarning() {
		endDuringTheSweep((lease) -> {
		});
		assertThat(this.log.warnings()).singleElement().asString().contains("has ended without releasing it");
	}

	private void endDuringTheSweep(Consumer<LockLease> lastAction) {
		LockClock clock = new LockClock(this.time::nanoTime, this::timeOfDay);
		LockTemplate locks = new LockTemplate(TimedMemoryLocks.create(this.time::nanoTime), LockSettings.defaults(),
				List.of(), SimulatedTime.runtime(clock, this.time::schedule, new Random(0)));
		AtomicBoolean acquired = new AtomicBoolean();
		this.holder = new Thread(() -> {
			LockLease lease = locks.acquire(LockSpec.of("k"));
			acquired.set(true);
			this.mayEnd.join();
			lastAction.accept(lease);
		});
		this.holder.start();
		Awaitility.await().untilTrue(acquired);
		this.time.skip(Duration.ofSeconds(10));
		this.renewalIsDue.set(true);
		this.time.pass(Duration.ZERO);
		assertThat(this.holder.isAlive()).isFalse();
	}

	/**
	 * The sweep reads this clock after it has found the lease held, and before it looks
	 * at the thread.
	 */
	private long timeOfDay() {
		if (this.renewalIsDue.getAndSet(false)) {
			this.mayEnd.complete(null);
			Awaitility.await().until(() -> !this.holder.isAlive());
		}
		return Duration.ofNanos(this.time.nanoTime()).toMillis();
	}

}
