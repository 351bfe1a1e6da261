package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiPredicate;

import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.LockException;
import io.distributedlock.internal.Warnings;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Keeps locks and a connection pool from stalling each other, as they do when waiters
 * have all connections and the holder needs one.
 * <ol>
 * <li>While the pool is exhausted, a {@link LocalQueue} serves waiters with a connection
 * first, and a new holder {@link #mustStepBack steps back} for them.
 * <li>So that the others get their turn, the pool {@link ConnectionPool#keepSpare keeps a
 * connection} for them.
 * <li>If it stalls anyway, a waiter returns its idle connection, or else {@link #watch
 * fails}.
 * </ol>
 * The callers do all this on their own threads, which would be blocked anyway.
 */
final class PoolStalls {

	private static final Log logger = LogFactory.getLog(PoolStalls.class);

	private static final long CHECK_INTERVAL = Duration.ofMillis(100).toNanos();

	private static final long POLL_INTERVAL = Duration.ofMillis(1).toNanos();

	private static final long MAX_WAIT_FOR_SPARE = Duration.ofMillis(500).toNanos();

	/**
	 * The waiters that have a connection, so the pools bound their number.
	 */
	private final Map<Waiter, HeldConnection> connected = new ConcurrentHashMap<>();

	/**
	 * Lets only one waiter give way for one stall.
	 */
	private final ReentrantLock deciding = new ReentrantLock();

	private final TransactionHooks hooks;

	private final LocalQueues queues;

	private final ThreadLeases threadLeases;

	private final LockClock clock;

	private final Warnings warnings;

	PoolStalls(TransactionHooks hooks, LocalQueues queues, ThreadLeases threadLeases, LockClock clock,
			Warnings warnings) {
		this.hooks = hooks;
		this.queues = queues;
		this.threadLeases = threadLeases;
		this.clock = clock;
		this.warnings = warnings;
	}

	/**
	 * Record the connection of the current thread before it queues up.
	 */
	void prepare(Waiter waiter) {
		waiter.setConnection(this.hooks.heldConnection());
	}

	/**
	 * Wait for the connection that the new holder of a contended lock is about to need.
	 * Once its transaction asks the pool, it can no longer let a waiter go first.
	 * @return true if the caller must release its unused lease and wait again
	 */
	boolean mustStepBack(Waiter holder) {
		ConnectionPool pool = ((holder.hasCompany() || !this.connected.isEmpty()) && holder.connection() == null
				&& !holder.queueKey().fair()) ? neededPool() : null;
		if (pool == null) {
			return false;
		}
		pool.reserve(true);
		// The lease runs meanwhile, and its method must not begin without it
		long now = this.clock.nanoTime();
		long end = now + Math.min(MAX_WAIT_FOR_SPARE, holder.lease().remainingValidity(now).toNanos() / 4);
		while (pool.isExhausted() && now - end < 0 && !holder.isNearlyOverdue(now)) {
			if (waitersOf(pool).keySet().stream().anyMatch((waiter) -> waiter.key().equals(holder.key()))) {
				pool.keepSpare(true);
				pool.reserve(false);
				return true;
			}
			if (pool.isSpareContested() || Thread.currentThread().isInterrupted()) {
				break;
			}
			LockSupport.parkNanos(POLL_INTERVAL);
			now = this.clock.nanoTime();
		}
		return false;
	}

	/**
	 * If the current thread has a connection, spend its wait time looking out for a
	 * stall.
	 * @param cancel ends a wait with an error, and tells whether it had not ended before
	 */
	void watch(Waiter waiter, BiPredicate<Waiter, LockException> cancel) throws InterruptedException {
		HeldConnection held = waiter.connection();
		if (held == null || waiter.isClaimed()) {
			return;
		}
		this.connected.put(waiter, held);
		try {
			held.pool().addWaiter(this::isAwaitedHolder);
			if (neededPool() != null) {
				held.pool().keepSpare(true);
			}
			while (!waiter.isClaimed() && !waiter.isOverdue(this.clock.nanoTime())) {
				if (held.pool().isExhausted() && isChosen(waiter, held)) {
					giveWay(waiter, held, cancel);
					return;
				}
				waiter.awaitEnd(Math.min(CHECK_INTERVAL, waiter.remaining(this.clock.nanoTime())));
			}
		}
		finally {
			this.connected.remove(waiter);
			if (this.connected.isEmpty()) {
				held.pool().keepSpare(false);
			}
		}
	}

	private boolean isAwaitedHolder(Thread thread) {
		List<HeldLease> leases = new ArrayList<>();
		this.connected.keySet()
			.stream()
			.map(Waiter::key)
			.distinct()
			.forEach((key) -> this.queues.forEachQueue(key, (queue) -> queue.addLeasesTo(leases)));
		return leases.stream().anyMatch((lease) -> thread.equals(lease.thread()));
	}

	/**
	 * A failure must not escape, as the caller has a lease or a place in a queue by now.
	 */
	private @Nullable ConnectionPool neededPool() {
		try {
			return this.hooks.neededPool();
		}
		catch (RuntimeException ex) {
			logger.debug("The transaction of a locked method is not known", ex);
			return null;
		}
	}

	private boolean isChosen(Waiter waiter, HeldConnection held) {
		this.deciding.lock();
		try {
			Map<Waiter, HeldConnection> waiters = waitersOf(held.pool());
			int connections = waiters.values().stream().mapToInt(HeldConnection::count).sum();
			boolean idle = held.giveBack() != null;
			if (!held.pool().isUsedUpBy(connections)
					|| (!idle && waiters.values().stream().anyMatch((other) -> other.giveBack() != null))) {
				return false;
			}
			StalledThreads stalled = new StalledThreads(held.pool(), this.queues);
			// Returning an idle connection costs no call, so it needs less proof
			boolean chosen = idle ? stalled.includeHolder() : stalled.includeAll(waiters.keySet());
			// The threads were seen one after the other, so check that none has moved on
			return chosen && held.pool().isUsedUpBy(connections)
					&& waiters.keySet().stream().noneMatch(Waiter::isClaimed) && this.connected.remove(waiter) != null;
		}
		finally {
			this.deciding.unlock();
		}
	}

	private Map<Waiter, HeldConnection> waitersOf(ConnectionPool pool) {
		Map<Waiter, HeldConnection> waiters = new HashMap<>(this.connected);
		waiters.entrySet().removeIf((each) -> each.getKey().isClaimed() || !each.getValue().pool().equals(pool));
		return waiters;
	}

	private void giveWay(Waiter waiter, HeldConnection held, BiPredicate<Waiter, LockException> cancel) {
		held.pool().keepSpare(true);
		RuntimeException notReturned = null;
		Runnable giveBack = held.giveBack();
		if (giveBack != null) {
			try {
				waiter.setConnection(null);
				giveBack.run();
				return;
			}
			catch (RuntimeException ex) {
				notReturned = ex;
			}
		}
		long now = this.clock.nanoTime();
		SeenHolder holder = this.queues.holder(waiter, now);
		LockException stall = new ConnectionPoolStallException(waiter.key(), Duration.ofNanos(now - waiter.startedAt()),
				(holder != null) ? holder.describe(now) : null, ThreadLeases.keys(this.threadLeases.held()),
				held.pool().name());
		if (notReturned != null) {
			stall.addSuppressed(notReturned);
		}
		waiter.heldBy(holder);
		if (cancel.test(waiter, stall)) {
			this.warnings.warn(logger, "Ended a stall of the connection pool: " + stall.getMessage(),
					"pool stall " + waiter.name());
		}
	}

}
