package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.OnLost;
import io.distributedlock.ReleaseOutcome;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for interrupts, above all those that tell a holder of a lost lease.
 */
class LockTemplateInterruptTests extends AbstractLockTemplateTests {

	@Test
	@Tag("full")
	void threadThatLosesItsLeaseIsInterruptedUntilTheRelease() throws Exception {
		LockSpec interrupting = this.hard.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease lease = this.template.acquire(interrupting);
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			assertThat(lease.isHeld()).isFalse();
			Thread.currentThread().interrupt();
			assertThat(lease.release()).isEqualTo(ReleaseOutcome.LOST);
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void maxHoldOfOnePermitInterruptsItsHolderOnly() throws Exception {
		LockSpec two = LockSpec.of("k").withPermits(2);
		this.threads.submit(() -> {
			LockLease other = this.template.acquireAsync(two).join();
			LockLease lease = this.template
				.acquire(two.withMaxHold(Duration.ofMillis(400)).withOnLost(OnLost.INTERRUPT));
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			assertThat(lease.isHeld()).isFalse();
			assertThat(other.isHeld()).isTrue();
			lease.close();
			other.close();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void threadIsInterruptedWithinANestedHoldThatAsksForIt() throws Exception {
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(this.hard);
			LockLease inner = this.template.acquire(this.hard.withOnLost(OnLost.INTERRUPT));
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			inner.close();
			outer.close();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void threadIsInterruptedNeitherByDefaultNorAfterANestedHoldThatAskedForIt() throws Exception {
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(this.spec);
			this.template.acquire(this.spec.withOnLost(OnLost.INTERRUPT)).close();
			lose(outer);
			LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
			assertThat(Thread.interrupted()).isFalse();
			outer.close();
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void threadIsNeverInterruptedAfterTheRelease() throws Exception {
		List<Future<?>> workers = new ArrayList<>();
		for (int i = 0; i < 16; i++) {
			LockSpec interrupting = LockSpec.of("k" + i)
				.withTtl(LockSpec.MIN_TTL)
				.withRenew(false)
				.withOnLost(OnLost.INTERRUPT);
			workers.add(this.threads.submit(() -> releaseAboutWhenItIsLost(interrupting)));
		}
		for (Future<?> worker : workers) {
			worker.get(20, TimeUnit.SECONDS);
		}
	}

	private void releaseAboutWhenItIsLost(LockSpec interrupting) {
		for (int round = 0; round < 10; round++) {
			LockLease lease = this.template.acquire(interrupting.withWaitTime(Duration.ofSeconds(5)));
			long left = ThreadLocalRandom.current().nextLong(Duration.ofMillis(1).toNanos());
			while (lease.remainingValidity().toNanos() > left) {
				LockSupport.parkNanos(50_000);
			}
			lease.close();
			for (int i = 0; i < 20; i++) {
				assertThat(Thread.interrupted()).as("interrupted after the release").isFalse();
				LockSupport.parkNanos(100_000);
			}
		}
	}

	@Test
	void interruptWithAnotherCauseIsKept() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease lease = this.template.acquire(interrupting);
			Thread.currentThread().interrupt();
			lose(lease);
			lease.close();
			assertThat(Thread.interrupted()).isTrue();
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	void outerHoldIsInterruptedAgainAfterTheReleaseOfTheInnerHold() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(interrupting);
			LockLease inner = this.template.acquire(interrupting.withKey("inner"));
			lose(inner);
			lose(outer);
			assertThat(Thread.currentThread().isInterrupted()).isTrue();
			inner.close();
			assertThatExceptionOfType(InterruptedException.class).as("body of the outer hold")
				.isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			Thread.currentThread().interrupt();
			outer.close();
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	void innerHoldIsInterruptedAgainAfterTheReleaseOfTheOuterHold() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(interrupting);
			LockLease inner = this.template.acquire(interrupting.withKey("inner"));
			lose(outer);
			lose(inner);
			outer.close();
			assertThatExceptionOfType(InterruptedException.class).as("body of the inner hold")
				.isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			inner.close();
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	void releaseOfAnInnerHoldKeepsTheInterruptOfTheOuterHold() throws Exception {
		LockSpec interrupting = this.spec.withOnLost(OnLost.INTERRUPT);
		this.threads.submit(() -> {
			LockLease outer = this.template.acquire(interrupting);
			LockLease inner = this.template.acquire(interrupting.withKey("inner"));
			lose(inner);
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> TimeUnit.SECONDS.sleep(5));
			lose(outer);
			inner.close();
			assertThat(Thread.currentThread().isInterrupted()).as("interrupt flag of the outer hold").isTrue();
			outer.close();
			assertThat(Thread.interrupted()).as("interrupt flag after the release").isFalse();
			return null;
		}).get(10, TimeUnit.SECONDS);
	}

	@Test
	@Tag("full")
	void interruptAtAnyPointLeavesNeitherLockNorRenewal() throws Exception {
		LockSpec brief = this.spec.withTtl(Duration.ofMillis(200)).withWaitTime(Duration.ofSeconds(5));
		for (int i = 0; i < 500; i++) {
			Thread thread = new Thread(() -> {
				try {
					this.template.acquire(brief).close();
				}
				catch (LockInterruptedException ex) {
					assertThat(Thread.currentThread().isInterrupted()).isTrue();
				}
			});
			thread.start();
			for (int spin = 0; spin < i * 20; spin++) {
				Thread.onSpinWait();
			}
			thread.interrupt();
			thread.join();
			assertThat(this.store.holder("k")).isNull();
		}
		int renewals = this.store.renewals.size();
		await().pollDelay(Duration.ofMillis(200)).until(() -> this.store.renewals.size() == renewals);
	}

}
