package io.distributedlock.transaction;

import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionExecution;

/**
 * Tracks the open transactions of one connection pool. From them,
 * {@link HikariConnections} predicts whether a connection will be returned in time for
 * the holder of a lock. If so, it does not have to keep another one free.
 * <p>
 * A transaction is <em>unrelated</em> if it begins outside any lock, and no transaction
 * of its name has ever waited for one. If it waits for a lock after all, the pool may
 * stall, and the library then ends that stall.
 */
final class PoolUsers {

	/**
	 * Up to this age, a transaction is expected to end soon. An older one may be a batch
	 * job that keeps its connection for minutes.
	 */
	private static final long SHORT_TRANSACTION = Duration.ofMillis(100).toNanos();

	private static final int MAX_NAMES = 1000;

	/**
	 * The innermost transaction of each thread.
	 */
	private final Map<Thread, Open> open = new ConcurrentHashMap<>();

	private final Set<String> namesOfWaiters = ConcurrentHashMap.newKeySet();

	/**
	 * The name of the transaction that took the first connection of the thread. With
	 * open-in-view, the connection outlasts that transaction.
	 */
	private final ThreadLocal<@Nullable String> firstName = new ThreadLocal<>();

	/**
	 * Return whether transactions of a name are known to wait for locks.
	 */
	boolean mayWait(String name) {
		return this.namesOfWaiters.contains(name) || this.namesOfWaiters.size() >= MAX_NAMES;
	}

	/**
	 * Record that a transaction of the current thread has its connection.
	 * @param connections how many connections the thread had before
	 * @param locked whether the thread holds a lock
	 * @param poolSize the maximum size of the pool
	 */
	void begun(TransactionExecution transaction, int connections, boolean locked, int poolSize) {
		Thread thread = Thread.currentThread();
		Open outer = null;
		if (connections == 0) {
			this.firstName.set(transaction.getTransactionName());
		}
		else {
			outer = this.open.get(thread);
		}
		// If the thread had a connection but no transaction, this one uses the connection
		// of open-in-view, and will not return it
		boolean ownConnection = connections == 0 || outer != null;
		this.open.put(thread,
				new Open(transaction, locked && ownConnection, !locked && connections == 0, System.nanoTime(), outer));
		if (this.open.size() > poolSize) {
			// Remove completed transactions whose end was not reported, which happens if
			// another listener throws an exception
			this.open.values().removeIf((each) -> each.transaction().isCompleted());
		}
	}

	void ended(TransactionExecution transaction) {
		this.open.computeIfPresent(Thread.currentThread(),
				(thread, current) -> current.transaction().equals(transaction) ? current.outer() : current);
	}

	/**
	 * Record that the current thread waits for a lock with its connection.
	 */
	void waits() {
		String name = this.firstName.get();
		if (name != null && !mayWait(name)) {
			this.namesOfWaiters.add(name);
		}
		this.open.computeIfPresent(Thread.currentThread(),
				(thread, current) -> new Open(current.transaction(), false, false, current.since(), current.outer()));
	}

	boolean hasTransaction(Thread thread) {
		return this.open.containsKey(thread);
	}

	/**
	 * Return whether one of some threads has begun a transaction under its lock.
	 */
	boolean isUsedUnderLockBy(Predicate<Thread> holders) {
		return this.open.entrySet()
			.stream()
			.anyMatch((each) -> each.getValue().underLock() && holders.test(each.getKey()));
	}

	/**
	 * Return the number of unrelated transactions that will probably end soon.
	 */
	long endingSoon() {
		long now = System.nanoTime();
		return this.open.values()
			.stream()
			.filter((each) -> each.outsideLocks() && now - each.since() < SHORT_TRANSACTION
					&& !mayWait(each.transaction().getTransactionName()))
			.count();
	}

	/**
	 * An open transaction. Neither flag is set once it has waited for a lock.
	 *
	 * @param transaction the transaction
	 * @param underLock whether it took a connection of its own under a lock
	 * @param outsideLocks whether it took the first connection of a thread without locks
	 * @param since when it got its connection
	 * @param outer the transaction that it suspends, or null
	 */
	private record Open(TransactionExecution transaction, boolean underLock, boolean outsideLocks, long since,
			@Nullable Open outer) {
	}

}
