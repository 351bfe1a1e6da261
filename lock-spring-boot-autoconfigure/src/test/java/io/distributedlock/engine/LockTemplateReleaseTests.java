package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;

import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.ControlledStore.Fate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for releases, above all when the store fails or replies late.
 */
class LockTemplateReleaseTests extends AbstractLockTemplateTests {

	@Test
	void resultIsReturnedWhileTheFailedReleaseIsRepeatedInTheBackground() {
		this.store.release = Fate.LOSE_REQUEST;
		String result = this.template.execute(this.spec, (lease) -> "done");
		assertThat(result).isEqualTo("done");
		assertThat(this.store.holder("k")).isNotNull();
		await().until(() -> this.store.releases.get() >= 3);
		this.store.release = Fate.PASS;
		await().until(() -> this.store.holder("k") == null);
	}

	@Test
	@Tag("full")
	void releaseWaitsForAReplyNoLongerThanItsTimeout() {
		LockLease lease = this.template.acquire(this.spec);
		this.store.release = Fate.DELAY_REPLY;
		long start = System.nanoTime();
		assertThat(lease.release()).isEqualTo(ReleaseOutcome.UNCONFIRMED);
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isBetween(Duration.ofMillis(300),
				Duration.ofSeconds(3));
	}

	@Test
	void exceptionOfTheBodyIsKeptWhenTheReleaseFails() {
		this.store.release = Fate.REFUSE;
		IllegalStateException failure = new IllegalStateException("body");
		assertThatExceptionOfType(IllegalStateException.class)
			.isThrownBy(() -> this.template.execute(this.spec, (lease) -> {
				throw failure;
			}))
			.isSameAs(failure);
	}

	@Test
	void lockIsNotEnteredAgainWhileAnotherThreadReleasesIt() throws Exception {
		CountDownLatch releasing = new CountDownLatch(1);
		CountDownLatch goOn = new CountDownLatch(1);
		AtomicReference<Thread> releaser = new AtomicReference<>();
		// The clock is read after the last hold has ended and before the lease ends
		LockClock clock = new LockClock(() -> {
			if (Thread.currentThread() == releaser.get()) {
				releasing.countDown();
				awaitUninterrupted(goOn);
			}
			return System.nanoTime();
		}, System::currentTimeMillis);
		LockTemplate other = new LockTemplate(this.store, LockSettings.defaults(), List.of(), new EngineRuntime(clock));
		try {
			LockLease lease = other.acquire(this.spec);
			Future<?> release = this.threads.submit(() -> {
				releaser.set(Thread.currentThread());
				try {
					lease.release();
				}
				finally {
					releaser.set(null);
				}
			});
			assertThat(releasing.await(10, TimeUnit.SECONDS)).isTrue();
			assertThat(other.tryAcquire(this.spec)).as("lease that is being released").isEmpty();
			goOn.countDown();
			release.get(10, TimeUnit.SECONDS);
			try (LockLease next = other.acquire(this.spec)) {
				assertThat(next.fencingToken()).isGreaterThan(lease.fencingToken());
				assertThat(next.isHeld()).isTrue();
			}
		}
		finally {
			goOn.countDown();
			other.stop();
		}
	}

	private static void awaitUninterrupted(CountDownLatch latch) {
		try {
			assertThat(latch.await(10, TimeUnit.SECONDS)).isTrue();
		}
		catch (InterruptedException ex) {
			throw new IllegalStateException(ex);
		}
	}

	@Test
	@Tag("full")
	void releaseOfManyLocksTakesOneTimeoutIfTheStoreDoesNotReply() {
		List<LockSpec> specs = IntStream.range(0, 20).mapToObj((i) -> this.spec.withKey("k" + i)).toList();
		LockLeases leases = this.template.acquireAll(specs);
		this.store.release = Fate.DELAY_REPLY;
		long start = System.nanoTime();
		leases.close();
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isBetween(Duration.ofMillis(300),
				Duration.ofSeconds(4));
		assertThat(specs).allSatisfy((each) -> assertThat(this.store.holder(each.key())).isNull());
	}

}
