package io.distributedlock.transaction;

import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Stream;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.HikariPoolMXBean;
import io.distributedlock.pool.ConnectionPool;

import org.springframework.transaction.TransactionExecution;

/**
 * The {@link ConnectionPool} for a {@link HikariDataSource}. If the waiters of a lock
 * borrow all connections, its holder gets none, and all of them stall. HikariCP cannot
 * prefer the holder, so this class delays a transaction that may later wait for a lock if
 * it would take the last connection. It is loaded only if HikariCP is present.
 */
final class HikariConnections implements ConnectionPool {

	private static final long SPARE_TIME = Duration.ofSeconds(1).toNanos();

	private static final long MAX_DELAY = Duration.ofSeconds(2).toNanos();

	private final HikariDataSource source;

	private final Collection<HikariConnections> all;

	/**
	 * The transactions that are getting their connection. The pool itself counts them too
	 * late.
	 */
	private final Map<Thread, Begin> beginning = new ConcurrentHashMap<>();

	/**
	 * The holders of locks that are about to begin a transaction, each with the time
	 * until which a connection is kept free for it.
	 */
	private final Map<Thread, Long> reservations = new ConcurrentHashMap<>();

	private final ReentrantLock queue = new ReentrantLock(true);

	private final PoolUsers users = new PoolUsers();

	private volatile Predicate<Thread> awaitedHolders = (thread) -> false;

	private volatile long spareUntil = System.nanoTime();

	private volatile long sweptAt = System.nanoTime();

	/**
	 * Create an instance.
	 * @param all a live view of the known pools
	 */
	HikariConnections(HikariDataSource source, Collection<HikariConnections> all) {
		this.source = source;
		this.all = all;
	}

	@Override
	public String name() {
		return this.source.getPoolName();
	}

	@Override
	public boolean isExhausted() {
		int available = available();
		return available <= 0 && available + comingBack() <= 0;
	}

	/**
	 * Return the number of connections that unrelated transactions use or request, and
	 * will return soon.
	 */
	private long comingBack() {
		long begun = this.users.endingSoon();
		return begun + this.beginning.values().stream().filter(this::isUnrelated).count();
	}

	private boolean isUnrelated(Begin begin) {
		return !begin.urgent() && !this.users.mayWait(begin.name());
	}

	private int available() {
		// Requests are counted before unused connections, so that a thread that gets its
		// connection in between is not missed
		int requested = Math.max(this.beginning.size(), queued());
		return unused() - requested;
	}

	private int unused() {
		HikariPoolMXBean pool = this.source.getHikariPoolMXBean();
		return this.source.getMaximumPoolSize() - ((pool != null) ? pool.getActiveConnections() : 0);
	}

	private int queued() {
		HikariPoolMXBean pool = this.source.getHikariPoolMXBean();
		return (pool != null) ? pool.getThreadsAwaitingConnection() : 0;
	}

	@Override
	public boolean isSpareContested() {
		long ordinary = this.beginning.values().stream().filter((begin) -> !begin.urgent()).count();
		// One queued thread is no rival: the holder for which the spare connection is
		// kept
		return unused() <= 0 && queued() > ordinary + (this.reservations.containsKey(Thread.currentThread()) ? 0 : 1);
	}

	@Override
	public boolean isUsedUpBy(int ofWaiters) {
		int unused = unused();
		if (unused > 0 || queued() == 0) {
			return false;
		}
		int ofQueued = this.beginning.entrySet()
			.stream()
			.filter((each) -> each.getValue().connections() > 0 && isAwaitedBy(each.getKey()))
			.mapToInt((each) -> each.getValue().connections())
			.sum();
		return ofWaiters + ofQueued >= this.source.getMaximumPoolSize() - unused;
	}

	@Override
	public boolean isAwaitedBy(Thread thread) {
		// The stack shows only that the thread waits for some pool. It is this pool if
		// the thread begins a transaction here, or if no other pool has a queue.
		return thread.getState() == Thread.State.TIMED_WAITING
				&& (this.beginning.containsKey(thread)
						|| this.all.stream().allMatch((pool) -> pool.equals(this) || pool.queued() == 0))
				&& Stream.of(thread.getStackTrace())
					.anyMatch((frame) -> frame.getClassName().equals("com.zaxxer.hikari.util.ConcurrentBag")
							&& frame.getMethodName().equals("borrow"));
	}

	@Override
	public boolean isUsedBy(Thread thread) {
		return this.users.hasTransaction(thread);
	}

	@Override
	public void addWaiter(Predicate<Thread> awaitedHolders) {
		this.awaitedHolders = awaitedHolders;
		this.users.waits();
	}

	@Override
	public void keepSpare(boolean keep) {
		this.spareUntil = System.nanoTime() + (keep ? SPARE_TIME : 0);
	}

	@Override
	public void reserve(boolean reserve) {
		if (reserve) {
			long now = System.nanoTime();
			sweep(now);
			this.reservations.put(Thread.currentThread(), now + SPARE_TIME);
		}
		else {
			this.reservations.remove(Thread.currentThread());
		}
	}

	/**
	 * Forget the threads whose transaction never began, at most once a second. A holder
	 * keeps its reservation if its call is refused as a duplicate. And a thread stays
	 * among those that begin if another listener of the transaction throws an exception.
	 */
	private void sweep(long now) {
		if (now - this.sweptAt >= SPARE_TIME) {
			this.sweptAt = now;
			forgetExpiredReservations(now);
			long oldest = now - MAX_DELAY - TimeUnit.MILLISECONDS.toNanos(this.source.getConnectionTimeout());
			this.beginning.values().removeIf((begin) -> begin.since() - oldest < 0);
		}
	}

	private void forgetExpiredReservations(long now) {
		if (!this.reservations.isEmpty()) {
			this.reservations.values().removeIf((until) -> until - now <= 0);
		}
	}

	/**
	 * Record that the current thread begins a transaction, after a delay if it would take
	 * the spare connection.
	 * @param name the name of the transaction
	 * @param connections how many connections of this pool the thread has
	 * @param locked whether the thread holds a lock
	 */
	void beforeBegin(String name, int connections, boolean locked) {
		Begin begin = new Begin(name, connections, locked, System.nanoTime());
		sweep(begin.since());
		// The thread is recorded before it looks at the reservations. So either a new
		// holder sees this thread, or this thread sees the holder's reservation.
		this.beginning.put(Thread.currentThread(), begin);
		if (begin.urgent() || isUnrelated(begin) || !(this.queue.isLocked() || isSpareWanted())) {
			return;
		}
		this.beginning.remove(Thread.currentThread());
		try {
			if (this.queue.tryLock(MAX_DELAY, TimeUnit.NANOSECONDS)) {
				try {
					awaitSurplus(begin);
				}
				finally {
					this.queue.unlock();
				}
			}
		}
		catch (InterruptedException _) {
			Thread.currentThread().interrupt();
		}
		this.beginning.put(Thread.currentThread(), begin);
	}

	private void awaitSurplus(Begin begin) throws InterruptedException {
		while (isSpareWanted() && isLastConnection() && !isSpareContested()
				&& System.nanoTime() - begin.since() < MAX_DELAY) {
			TimeUnit.MILLISECONDS.sleep(1);
		}
		this.beginning.put(Thread.currentThread(), begin);
	}

	/**
	 * Return whether one more waiter could leave the next holder without a connection.
	 * The connection that a holder has taken under its lock serves the next one, too.
	 */
	private boolean isLastConnection() {
		int available = available();
		return available <= 1
				&& available + comingBack() + (this.users.isUsedUnderLockBy(this.awaitedHolders) ? 1 : 0) <= 1;
	}

	private boolean isSpareWanted() {
		long now = System.nanoTime();
		forgetExpiredReservations(now);
		return this.spareUntil - now > 0 || !this.reservations.isEmpty();
	}

	void afterBegin(TransactionExecution transaction, boolean begun) {
		Begin begin = this.beginning.remove(Thread.currentThread());
		// A savepoint takes no connection
		if (begin != null && begun && !transaction.isNested()) {
			this.users.begun(transaction, begin.connections(), begin.locked(), this.source.getMaximumPoolSize());
		}
		reserve(false);
	}

	/**
	 * Record that a transaction of the current thread is about to return its connection.
	 */
	void afterCompletion(TransactionExecution transaction) {
		this.users.ended(transaction);
	}

	private record Begin(String name, int connections, boolean locked, long since) {

		/**
		 * Return whether other callers may be waiting for the thread, so it must not be
		 * delayed.
		 */
		boolean urgent() {
			return this.locked || this.connections > 0;
		}

	}

}
