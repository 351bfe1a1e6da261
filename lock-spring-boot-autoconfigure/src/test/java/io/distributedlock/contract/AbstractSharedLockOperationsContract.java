package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockAlreadyHeldException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockMode;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.engine.ReleaseMode;
import io.distributedlock.store.LockState;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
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
	@Tag("full")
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

	@Test
	@Tag("full")
	void readersBehindAWriterThatGivesUpEnterBeforeALaterWriter() throws Exception {
		makeReadyToQueue();
		LockSpec writer = this.spec.withWaitTime(LONG_WAIT);
		LockLease longRead = this.there.acquireAsync(this.shared).join();
		long queued = this.counted.queued();
		Future<LockLease> givingUp = this.here.acquireAsync(writer);
		soon().until(() -> this.counted.queued() > queued);
		Future<LockLease> reader = this.there.acquireAsync(this.shared.withWaitTime(LONG_WAIT));
		awaitWaitingInStore(2);
		Future<LockLease> later = this.here.acquireAsync(writer);
		givingUp.cancel(false);
		reader.get(10, TimeUnit.SECONDS).close();
		assertThat(later).isNotDone();
		longRead.close();
		later.get(10, TimeUnit.SECONDS).close();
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
	@Tag("full")
	void callersThatArriveTooFastAreGrantedOrRefusedAndLeaveNothingBehind() throws Exception {
		makeReadyToQueue();
		List<LockSpec> kinds = List.of(this.spec, this.spec.withFair(true),
				limitsPermits() ? this.spec.withPermits(2) : this.shared, this.shared, this.shared);
		List<LockSpec> inside = new CopyOnWriteArrayList<>();
		BlockingQueue<Future<Boolean>> calls = new LinkedBlockingQueue<>();
		CountDownLatch refusal = new CountDownLatch(1);
		int callers = 100;
		for (int i = 0; i < callers; i++) {
			LockTemplate instance = (i % 2 == 0) ? this.here : this.there;
			// A forgotten lease must not expire while the test waits for a free lock
			LockSpec kind = kinds.get(i % kinds.size())
				.withTtl(Duration.ofSeconds(30))
				.withWaitTime(Duration.ofMillis(50));
			this.interrupter.schedule(
					() -> calls.add(this.threads.submit(() -> visit(instance, kind, inside, refusal))), 4L * i,
					TimeUnit.MILLISECONDS);
		}
		List<Boolean> granted = new ArrayList<>();
		while (granted.size() < callers) {
			granted.add(calls.take().get());
		}
		assertThat(granted).contains(true, false);
		for (LockTemplate instance : List.of(this.here, this.there)) {
			assertThat(instance.activity(0).waiting()).isZero();
			assertThat(instance.activity(1).holds()).isEmpty();
		}
		soon().untilAsserted(() -> {
			LockState state = this.there.store().inspect(this.key).toCompletableFuture().join();
			assertThat(state.holder()).isNull();
			assertThat(state.waiting()).isZero();
		});
	}

	/**
	 * Work under the lock. The first holders stay until a caller has been refused, so
	 * that the lock is overloaded at any speed of the machine.
	 * @return false if the lock was busy
	 */
	private static boolean visit(LockTemplate instance, LockSpec kind, List<LockSpec> inside, CountDownLatch refusal)
			throws InterruptedException {
		try (LockLease lease = instance.acquire(kind)) {
			inside.add(kind);
			List<LockSpec> holders = List.copyOf(inside);
			assertThat(holders.size() == 1 || holders.stream().allMatch((each) -> each.permits() > 1))
				.as("a writer is alone among %s", holders)
				.isTrue();
			assertThat(holders).filteredOn((each) -> each.permits() == 2).hasSizeLessThanOrEqualTo(2);
			assertThat(refusal.await(10, TimeUnit.SECONDS)).as("a caller was refused").isTrue();
			TimeUnit.MILLISECONDS.sleep(20);
			inside.remove(kind);
			return true;
		}
		catch (LockNotAcquiredException ex) {
			refusal.countDown();
			return false;
		}
	}

	@Test
	@Tag("full")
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

	@Test
	void forcedReleaseTakesOnlyTheOldestPermit() {
		assumeThat(limitsPermits()).isTrue();
		List<LockLease> leases = takeThreePermits(this.here);
		String oldest = this.here.ownerOf(leases.get(0));
		LockState before = this.here.forceRelease(this.key).toCompletableFuture().join();
		assertThat(before.holder()).isEqualTo(oldest);
		assertThat(before.others()).isEmpty();
		assertThat(leases).map(LockLease::isHeld).containsExactly(false, true, true);
		LockSpec permit = this.spec.withPermits(3);
		assertThat(this.there.tryAcquireAsync(permit).join()).isPresent();
		assertThat(this.there.tryAcquireAsync(permit).join()).isEmpty();
	}

	@Test
	@Tag("full")
	void anotherInstanceFindsTheOldestPermitAndLetsOneWaiterIn() throws Exception {
		assumeThat(limitsPermits()).isTrue();
		needs(Feature.QUEUE);
		// Unlike the other templates, these pass notes on to their stores
		LockTemplate holders = new LockTemplate(createStore(), settings("holders", ReleaseMode.SYNC));
		LockTemplate operator = new LockTemplate(createStore(), settings("operator", ReleaseMode.SYNC));
		try {
			assumeThat(operator.store().notes()).isNotNull();
			List<LockLease> leases = takeThreePermits(holders);
			soon().until(() -> operator.inspect(this.spec)
				.holders()
				.stream()
				.filter((holder) -> holder.since() != null)
				.count() == 3);
			LockSpec permit = this.spec.withPermits(3).withWaitTime(LONG_WAIT);
			Future<LockLease> waiter = this.there.acquireAsync(permit);
			awaitWaitingInStore(1);
			operator.forceRelease(this.key).toCompletableFuture().join();
			assertThat(waiter.get(5, TimeUnit.SECONDS).isHeld()).isTrue();
			assertThat(leases).map(LockLease::release)
				.containsExactly(ReleaseOutcome.LOST, ReleaseOutcome.RELEASED, ReleaseOutcome.RELEASED);
		}
		finally {
			holders.stop();
			operator.stop();
		}
	}

	/**
	 * Take permits in different milliseconds. The lease of the oldest ends neither first
	 * nor last.
	 */
	private List<LockLease> takeThreePermits(LockTemplate instance) {
		List<LockLease> leases = new ArrayList<>();
		for (int seconds : new int[] { 20, 30, 10 }) {
			leases.add(instance.acquireAsync(this.spec.withPermits(3).withTtl(Duration.ofSeconds(seconds))).join());
			long taken = System.nanoTime();
			soon().until(() -> System.nanoTime() - taken > TimeUnit.MILLISECONDS.toNanos(2));
		}
		return leases;
	}

	private void awaitWaitingInStore(int count) {
		Awaitility.await()
			.until(() -> this.there.store().inspect(this.key).toCompletableFuture().join().waiting() == count);
	}

}
