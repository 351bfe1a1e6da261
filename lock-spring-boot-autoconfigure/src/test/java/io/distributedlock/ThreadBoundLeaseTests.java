package io.distributedlock;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;

import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the leases that a thread remembers if it does not release them in reverse
 * order.
 */
class ThreadBoundLeaseTests {

	private static final int STEPS = 1000;

	/**
	 * The most leases that a thread remembers here.
	 */
	private static final int FEW = 40;

	private final LockTemplate template = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private final ExecutorService threads = Executors.newCachedThreadPool();

	@AfterEach
	void stop() {
		this.template.stop();
		this.threads.shutdownNow();
	}

	/**
	 * Take the next lock, then release the oldest, like a walk through a linked list.
	 */
	@ParameterizedTest
	@ValueSource(ints = { 1, 2, 5 })
	@Tag("full")
	void leasesReleasedOutOfOrderAreForgotten(int held) {
		assertThatReleasedLeasesAreForgotten(held, LockLease::release);
	}

	@ParameterizedTest
	@ValueSource(ints = { 1, 2, 5 })
	@Tag("full")
	void leasesReleasedByOtherThreadsAreForgotten(int held) {
		assertThatReleasedLeasesAreForgotten(held, (lease) -> this.threads.submit(lease::release).get());
	}

	@ParameterizedTest
	@ValueSource(ints = { 1, 2, 5 })
	@Tag("full")
	void leasesDetachedOutOfOrderAreForgotten(int held) {
		assertThatReleasedLeasesAreForgotten(held, (lease) -> {
			lease.detach();
			lease.releaseAsync().toCompletableFuture().join();
		});
	}

	@Test
	void leasesAreForgottenAsSoonOnAThreadThatOnceHeldMany() {
		IntStream.range(0, 3 * STEPS).mapToObj(this::acquire).toList().forEach(LockLease::release);
		assertThatReleasedLeasesAreForgotten(2, LockLease::release);
	}

	@Test
	void innermostLeaseIsFoundAfterAnyOrderOfReleases() {
		Deque<LockLease> leases = new ArrayDeque<>();
		for (int i = 0; i < 100; i++) {
			leases.push(acquire(i));
		}
		while (leases.size() > 1) {
			leases.removeLast().release();
			assertThat(LockLease.current()).containsSame(leases.peek());
			if (leases.size() > 1) {
				leases.pop().release();
				assertThat(LockLease.current()).containsSame(leases.peek());
			}
		}
		leases.pop().release();
		assertThat(LockLease.current()).isEmpty();
	}

	private void assertThatReleasedLeasesAreForgotten(int held, Release release) {
		List<WeakReference<LockLease>> all = new ArrayList<>();
		Deque<LockLease> leases = new ArrayDeque<>();
		try {
			for (int i = 0; i < STEPS; i++) {
				LockLease lease = acquire(i);
				all.add(new WeakReference<>(lease));
				leases.add(lease);
				if (leases.size() > held) {
					release.accept(leases.remove());
				}
			}
		}
		catch (Exception ex) {
			throw new IllegalStateException(ex);
		}
		Awaitility.await().atMost(Duration.ofSeconds(20)).untilAsserted(() -> {
			System.gc();
			assertThat(all.stream().filter((lease) -> lease.get() != null)).hasSizeLessThan(FEW);
		});
		assertThat(LockLease.current()).containsSame(leases.peekLast());
	}

	private LockLease acquire(int number) {
		return this.template.acquire(LockSpec.of("k" + number));
	}

	/**
	 * A way to release a lease.
	 */
	private interface Release {

		void accept(LockLease lease) throws Exception;

	}

}
