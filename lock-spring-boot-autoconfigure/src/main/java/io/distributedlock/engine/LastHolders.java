package io.distributedlock.engine;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.ThreadStacks;

/**
 * Deals with the holders that are left when the engine stops. A lock is never released
 * under code that may still run: the shutdown waits for that code, and otherwise lets the
 * lock expire.
 */
final class LastHolders {

	private static final PrintableLog logger = PrintableLog.of(LastHolders.class);

	private static final long POLL_MILLIS = 20;

	private final QueueRegistry queues;

	private final LeaseWatch watch;

	private final WaitCoordinator waits;

	LastHolders(QueueRegistry queues, LeaseWatch watch, WaitCoordinator waits) {
		this.queues = queues;
		this.watch = watch;
		this.waits = waits;
	}

	/**
	 * End the waits of all callers but holders, and wait until the holders have finished.
	 * Their leases are renewed meanwhile.
	 */
	void await(Duration timeout) {
		Set<Thread> holders = new HashSet<>();
		this.queues.leases().forEach((lease) -> Optional.ofNullable(lease.thread()).ifPresent(holders::add));
		this.waits.close((waiter) -> !holders.contains(waiter.thread()) && !waiter.spec().isMark());
		long start = System.nanoTime();
		Optional<HeldLease> awaited = timeout.isZero() ? Optional.empty() : findAwaited();
		awaited.ifPresent((lease) -> logger.info("Waiting up to %d ms for the release of locks such as %s%s"
			.formatted(timeout.toMillis(), lease, advice(lease))));
		try {
			while (awaited.isPresent() && System.nanoTime() - start < timeout.toNanos()) {
				TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
				awaited = findAwaited();
			}
		}
		catch (InterruptedException _) {
			Thread.currentThread().interrupt();
		}
	}

	private Optional<HeldLease> findAwaited() {
		Predicate<HeldLease> idle = hasThread(ThreadStacks::isIdle).or((lease) -> lease.thread() == null);
		// Do not wait for a lease that is not renewed and that no running thread has,
		// because it may be meant to expire
		return inUse().filter((lease) -> lease.queueKey().renew() || !idle.test(lease)).findFirst();
	}

	/**
	 * Declare the leases that are still in use lost, without telling the store.
	 */
	void abandon() {
		List<HeldLease> abandoned = inUse().toList();
		abandoned.forEach((lease) -> this.watch.lose(lease, "the application has stopped, and leaves it to expire"));
		abandoned.stream()
			.filter((lease) -> lease.queueKey().renew() && lease.method() == null)
			.findFirst()
			.ifPresent((lease) -> logger
				.warn("The shutdown has not released lock %s, so other instances must wait until it expires%s"
					.formatted(lease, advice(lease))));
	}

	/**
	 * Return the advice for a lease that was acquired in code. An annotated method gets
	 * none, because it cannot ask for a release at shutdown, and its lock ends with it.
	 */
	private static String advice(HeldLease lease) {
		return (lease.method() != null) ? "" : ". If it is held for the life of the application, acquire it with "
				+ "LockSpec.withReleaseAtStop(true), or release it in a @PreDestroy method";
	}

	/**
	 * Return all leases but those that the shutdown may release: their holders have said
	 * so, or their threads have ended or have asked for the shutdown.
	 */
	private Stream<HeldLease> inUse() {
		return this.queues.leases()
			.stream()
			.filter((lease) -> !lease.isReleasedAtStop())
			.filter((lease) -> lease.hasDetachedEntry()
					|| (!lease.isOrphaned() && lease.thread() != Thread.currentThread()))
			.filter(hasThread(ThreadStacks::isExiting).negate());
	}

	private static Predicate<HeldLease> hasThread(Predicate<Thread> condition) {
		Map<Thread, Boolean> known = new HashMap<>();
		return (lease) -> {
			Thread holder = lease.thread();
			return holder != null && known.computeIfAbsent(holder, condition::test);
		};
	}

}
