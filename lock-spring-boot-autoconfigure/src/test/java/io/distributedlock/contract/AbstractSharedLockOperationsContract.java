package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockAlreadyHeldException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockMode;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockTemplate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assumptions.assumeThat;

/**
 * The contract of {@link io.distributedlock.LockOperations} for shared locks and permits.
 */
public abstract class AbstractSharedLockOperationsContract extends AbstractTwoInstances {

	private static final Duration LONG_WAIT = Duration.ofSeconds(20);

	private LockSpec shared;

	/**
	 * Return whether the store can limit the number of holders.
	 */
	protected boolean limitsPermits() {
		return true;
	}

	@BeforeEach
	void createSpecs() {
		this.shared = this.spec.withMode(LockMode.SHARED);
	}

	@Test
	void readersOfAllInstancesShareALockThatNoWriterGets() throws Exception {
		LockLease first = this.here.acquire(this.shared);
		LockLease second = this.here.acquireAsync(this.shared).join();
		LockLease third = this.there.acquireAsync(this.shared).join();
		for (LockLease each : List.of(first, second, third)) {
			assertThat(inOtherThread(() -> this.here.tryAcquire(this.spec))).isEmpty();
			assertThat(inOtherThread(() -> this.there.tryAcquire(this.spec))).isEmpty();
			assertThat(each.isHeld()).isTrue();
			each.close();
		}
		assertThat(this.there.tryAcquire(this.spec)).isPresent();
		assertThat(inOtherThread(() -> this.here.tryAcquire(this.shared))).isEmpty();
	}

	@Test
	void waitingReadersEnterTogetherAfterTheWriter() throws Exception {
		makeReadyToQueue();
		LockLease writer = this.here.acquire(this.spec);
		List<Future<LockLease>> readers = new ArrayList<>();
		for (int i = 0; i < 10; i++) {
			LockTemplate instance = (i % 2 == 0) ? this.here : this.there;
			readers.add(this.threads.submit(() -> instance.acquire(this.shared.withWaitTime(LONG_WAIT))));
		}
		awaitWaitingInStore(10);
		writer.close();
		List<LockLease> leases = new ArrayList<>();
		for (Future<LockLease> reader : readers) {
			leases.add(reader.get(5, TimeUnit.SECONDS));
		}
		assertThat(leases).allMatch(LockLease::isHeld);
		leases.forEach(LockLease::close);
		assertFreeFor(Duration.ofMillis(50));
	}

	@Test
	void writerEntersUnderAConstantStreamOfReaders() throws Exception {
		assertEntersUnderAConstantStream(this.spec, this.shared);
	}

	@Test
	void readerEntersUnderAConstantStreamOfWriters() throws Exception {
		assertEntersUnderAConstantStream(this.shared, this.spec);
	}

	private void assertEntersUnderAConstantStream(LockSpec single, LockSpec stream) throws Exception {
		makeReadyToQueue();
		AtomicInteger holds = new AtomicInteger();
		LockSpec patient = stream.withWaitTime(LONG_WAIT);
		List<Future<?>> callers = new ArrayList<>();
		Thread test = Thread.currentThread();
		for (int i = 0; i < 6; i++) {
			LockTemplate instance = (i % 2 == 0) ? this.here : this.there;
			callers.add(this.threads.submit(() -> {
				while (test.isAlive() && holds.get() >= 0) {
					instance.execute(patient,
							(lease) -> holds.getAndUpdate((count) -> (count < 0) ? count : count + 1));
				}
			}));
		}
		for (int i = 0; i < 10; i++) {
			int before = holds.get();
			Awaitility.await().pollInterval(Duration.ofMillis(1)).until(() -> holds.get() > before);
			this.there.acquire(single.withWaitTime(Duration.ofSeconds(5))).close();
		}
		holds.set(Integer.MIN_VALUE);
		for (Future<?> caller : callers) {
			caller.get(5, TimeUnit.SECONDS);
		}
	}

	@Test
	void thereAreNeverMoreHoldersThanPermits() throws Exception {
		assumeThat(limitsPermits()).isTrue();
		makeReadyToQueue();
		LockSpec three = this.spec.withPermits(3).withWaitTime(LONG_WAIT);
		AtomicInteger inside = new AtomicInteger();
		AtomicInteger most = new AtomicInteger();
		List<Future<?>> callers = new ArrayList<>();
		for (int i = 0; i < 8; i++) {
			LockTemplate instance = (i % 2 == 0) ? this.here : this.there;
			callers.add(this.threads.submit(() -> {
				for (int turn = 0; turn < 50; turn++) {
					instance.execute(three, (lease) -> {
						most.accumulateAndGet(inside.incrementAndGet(), Math::max);
						if (most.get() < 2) {
							Awaitility.await().pollInterval(Duration.ofMillis(1)).until(() -> most.get() >= 2);
						}
						Thread.yield();
						return inside.decrementAndGet();
					});
				}
			}));
		}
		for (Future<?> caller : callers) {
			caller.get(30, TimeUnit.SECONDS);
		}
		assertThat(most).hasValueBetween(2, 3);
	}

	@Test
	void sharedLockInsideAnExclusiveOneCostsNoCommand() {
		try (LockLease outer = this.here.acquire(this.spec)) {
			long commands = this.counted.acquisitions();
			for (LockSpec inner : List.of(this.shared, this.spec.withPermits(2))) {
				this.here.acquire(inner).close();
			}
			assertThat(this.counted.acquisitions()).isEqualTo(commands);
			assertThat(outer.isHeld()).isTrue();
		}
		assertFreeFor(Duration.ofMillis(50));
	}

	@Test
	void exclusiveLockInsideASharedOneIsRefusedAtOnce() {
		try (LockLease outer = this.here.acquire(this.shared)) {
			assertThatExceptionOfType(LockAlreadyHeldException.class)
				.isThrownBy(() -> this.here.acquire(this.spec.withWaitTime(LONG_WAIT)))
				.withMessageContaining("wait for each other forever");
			this.here.acquire(this.shared).close();
			assertThat(outer.isHeld()).isTrue();
		}
		Optional<LockLease> afterwards = this.here.tryAcquire(this.spec);
		assertThat(afterwards).isPresent();
	}

	@Test
	void strictestModeCountsIfAKeyIsAcquiredTwiceAtOnce() throws Exception {
		try (LockLeases both = this.here.acquireAll(List.of(this.shared, this.spec))) {
			assertThat(both).hasSize(1);
			assertThat(inOtherThread(() -> this.there.tryAcquire(this.shared))).isEmpty();
		}
	}

	@Test
	void forcedReleaseEndsTheLeasesOfAllHoldersSoon() {
		List<LockLease> leases = new ArrayList<>();
		for (int i = 0; i < 3; i++) {
			leases.add(this.here.acquireAsync(this.shared).join());
		}
		this.here.forceRelease(this.key).toCompletableFuture().join();
		Awaitility.await()
			.atMost(Duration.ofSeconds(limitsPermits() ? 1 : 5))
			.until(() -> leases.stream().noneMatch(LockLease::isHeld));
	}

	private void awaitWaitingInStore(int count) {
		Awaitility.await()
			.until(() -> this.there.store().inspect(this.key).toCompletableFuture().join().waiting() == count);
	}

}
