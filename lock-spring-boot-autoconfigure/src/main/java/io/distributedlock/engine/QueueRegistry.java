package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

import io.distributedlock.LockException;
import io.distributedlock.store.LeaseRequest;
import org.jspecify.annotations.Nullable;

/**
 * The local queues of all locks that threads of this JVM hold or wait for. Other locks
 * have no queue. A queue has contenders for as long as its waiters need the store:
 * {@link #change} starts and closes them.
 * <p>
 * One thread at a time uses a queue, so commands are sent and threads are woken after the
 * change. The queues are spread over several maps, so threads with different locks hardly
 * ever block each other.
 */
final class QueueRegistry {

	/**
	 * How long the threads of this JVM may pass a lease on while other instances may
	 * wait.
	 */
	private static final long MAX_PASSING_TIME = Duration.ofMillis(100).toNanos();

	private static final int PARTS = 64;

	private final List<Map<QueueKey, LocalQueue>> parts = new ArrayList<>(PARTS);

	private final RequestDispatcher dispatcher;

	private final LockClock clock;

	private final int localHandovers;

	private final Function<QueueKey, LocalQueue> newQueue;

	private final AtomicInteger waiting = new AtomicInteger();

	private volatile boolean closed;

	QueueRegistry(RequestDispatcher dispatcher, LockClock clock, int localHandovers, Watchers watchers) {
		this.newQueue = (key) -> new LocalQueue(watchers);
		this.dispatcher = dispatcher;
		this.clock = clock;
		this.localHandovers = localHandovers;
		for (int i = 0; i < PARTS; i++) {
			this.parts.add(new HashMap<>());
		}
	}

	/**
	 * Return the number of waiters of all locks.
	 */
	int waiting() {
		return this.waiting.get();
	}

	int length(QueueKey queueKey) {
		Integer length = visit(queueKey, LocalQueue::size);
		return (length != null) ? length : 0;
	}

	/**
	 * Add a waiter and ask the store for it, unless its queue has a waiter or a holder.
	 * @return whether it was added
	 */
	boolean addIfAlone(Waiter waiter) {
		return change(waiter.queueKey(), waiter, (queue, added) -> {
			boolean alone = queue.isUnused();
			if (alone) {
				queue.add(added);
			}
			return alone;
		});
	}

	/**
	 * Add a waiter to its queue.
	 * @return whether the store was asked for it. Otherwise another thread of this JVM
	 * holds the lock or has asked already
	 */
	boolean add(Waiter waiter) {
		return change(waiter.queueKey(), waiter, (queue, added) -> {
			queue.add(added);
			return queue.waiterWithoutContender() != null;
		});
	}

	/**
	 * Give the lock that a contender has won to its waiter.
	 * @return the waiter, to be woken, or null if it has gone
	 */
	@Nullable Waiter grant(Contender winner) {
		return this.<Contender, @Nullable Waiter>change(winner.queueKey(), winner, LocalQueue::grant);
	}

	/**
	 * Give a waiter with a queue of its own a lease that no contender has won.
	 */
	void adopt(Waiter waiter, HeldLease lease) {
		change(waiter.queueKey(), lease, (queue, given) -> queue.give(waiter, given));
	}

	/**
	 * Pass a lease on to the next thread of this JVM without telling the store, if that
	 * is allowed.
	 * @return the waiter, to be woken, or null if the lease was not passed on
	 */
	@Nullable Waiter pass(HeldLease lease) {
		Map<QueueKey, LocalQueue> part = part(lease.queueKey());
		synchronized (part) {
			LocalQueue queue = part.get(lease.queueKey());
			if (queue == null || queue.isEmpty() || this.closed || !lease.isTrusted(this.clock)) {
				return null;
			}
			int before = queue.size();
			Waiter next = queue.pass(lease, this.clock.nanoTime(), this.localHandovers, MAX_PASSING_TIME);
			count(queue, before);
			return next;
		}
	}

	/**
	 * Take out the lease of an owner that has lost the lock, so that it is not passed on,
	 * and mark it as lost. Both are one step, as a lease that still counts as held must
	 * not be missing from its queue. The caller must then {@link #forget} it.
	 * @return the lease, or null if this owner has none that was held until now
	 */
	@Nullable HeldLease markLost(QueueKey queueKey, String owner, String reason) {
		long now = this.clock.nanoTime();
		return visit(queueKey, (queue) -> {
			HeldLease lease = queue.takeLease(owner);
			return (lease != null && lease.markLost(Loss.of(lease, reason, now))) ? lease : null;
		});
	}

	/**
	 * Forget a lease that was released or lost. If threads of this JVM wait, they ask the
	 * store for the lock again, behind the waiters of other JVMs.
	 */
	void forget(HeldLease lease) {
		change(lease.queueKey(), lease, (queue, ended) -> {
			queue.forget(ended);
			return ended;
		});
	}

	/**
	 * Request a permit for the next waiter of this JVM, right behind the release of one.
	 * If it is that waiter's turn, this saves the round trip of the hint. Otherwise the
	 * store says that the lock is busy.
	 */
	void requestReleasedPermit(QueueKey queueKey) {
		Contender next = queueKey.isSemaphore() ? visit(queueKey, LocalQueue::nextInTurn) : null;
		if (next != null) {
			this.dispatcher.hinted(next.request().owner());
		}
	}

	/**
	 * End a waiter with an error, even if its wait time is not over.
	 * @return false if it has ended already
	 */
	boolean cancel(Waiter waiter, LockException reason) {
		if (!waiter.claim()) {
			return false;
		}
		remove(waiter);
		waiter.fail(reason);
		return true;
	}

	/**
	 * Take out a waiter that the current thread has claimed.
	 */
	void remove(Waiter waiter) {
		takeOut(waiter.queueKey(), (queue) -> {
			queue.remove(waiter);
			return waiter;
		});
	}

	/**
	 * Take waiters out of a queue. The removal must be short and must not block.
	 */
	<T> T takeOut(QueueKey queueKey, Function<LocalQueue, T> removal) {
		return change(queueKey, removal, (queue, function) -> function.apply(queue));
	}

	/**
	 * Change a queue, then close a contender that has no waiter left, and start one if a
	 * waiter needs it. The argument is separate, so that a change need not create an
	 * object.
	 */
	private <A, T extends @Nullable Object> T change(QueueKey queueKey, A argument,
			BiFunction<LocalQueue, A, T> change) {
		T result;
		List<Contender> unneeded;
		Contender needed;
		List<Contender> movedUp;
		Map<QueueKey, LocalQueue> part = part(queueKey);
		synchronized (part) {
			LocalQueue queue = part.computeIfAbsent(queueKey, this.newQueue);
			int before = queue.size();
			result = change.apply(queue, argument);
			count(queue, before);
			unneeded = queue.takeUnneededContenders(this.clock);
			boolean arrived = queue.size() > before;
			// The contender of a new waiter, or the only one of an exclusive lock, starts
			// on this thread. Waiters of a lock with several holders move up when another
			// is granted, so the timer starts theirs: see startSoon
			needed = (arrived || queueKey.isExclusive()) ? contenderIfNeeded(queue, queueKey) : null;
			movedUp = allNeededContenders(queue, queueKey);
			if (queue.isUnused()) {
				part.remove(queueKey);
			}
		}
		if (!unneeded.isEmpty()) {
			unneeded.forEach(this.dispatcher::close);
		}
		if (!movedUp.isEmpty()) {
			this.dispatcher.startSoon(movedUp);
		}
		if (needed != null) {
			this.dispatcher.start(needed);
		}
		return result;
	}

	private void count(LocalQueue queue, int sizeBefore) {
		if (queue.size() != sizeBefore) {
			this.waiting.addAndGet(queue.size() - sizeBefore);
		}
	}

	private List<Contender> allNeededContenders(LocalQueue queue, QueueKey queueKey) {
		Contender next = contenderIfNeeded(queue, queueKey);
		List<Contender> all = (next != null) ? new ArrayList<>() : List.of();
		while (next != null) {
			all.add(next);
			next = contenderIfNeeded(queue, queueKey);
		}
		return all;
	}

	private @Nullable Contender contenderIfNeeded(LocalQueue queue, QueueKey queueKey) {
		Waiter waiter = queue.waiterWithoutContender();
		if (waiter == null) {
			return null;
		}
		Contender contender = this.dispatcher.create(queueKey, queue.timeWaited(waiter, this.clock));
		queue.contend(waiter, contender);
		return contender;
	}

	/**
	 * Stop passing leases on, and take out all waiters, because the engine stops. A later
	 * caller must check {@link #isClosed()} after it has queued up.
	 * @param wake wakes a waiter that was taken out
	 */
	void close(Consumer<Waiter> wake) {
		this.closed = true;
		for (QueueKey queueKey : waiters().stream().map(Waiter::queueKey).distinct().toList()) {
			takeOut(queueKey, (queue) -> queue.claim(queue.waiters())).forEach(wake);
		}
	}

	boolean isClosed() {
		return this.closed;
	}

	/**
	 * Return the lease of the thread of this JVM that holds a lock, or null.
	 */
	@Nullable HeldLease lease(QueueKey queueKey) {
		return visit(queueKey, LocalQueue::lease);
	}

	/**
	 * Record that the wait time of a waiter is over.
	 * @return the contender whose next reply ends the wait, or null
	 */
	@Nullable Contender markOverdue(Waiter waiter) {
		return visit(waiter.queueKey(), (queue) -> queue.markOverdue(waiter));
	}

	/**
	 * Return the holder of a lock as far as this JVM knows it, or null.
	 */
	@Nullable SeenHolder holder(Waiter waiter, long now) {
		return visit(waiter.queueKey(), (queue) -> {
			HeldLease lease = queue.lease();
			Contender contender = queue.contenderFor(waiter);
			SeenHolder named = (contender != null) ? contender.holder() : null;
			return (lease != null) ? lease.seen(now) : named;
		});
	}

	/**
	 * Record that a contender has got a reply after its grant.
	 * @return whether it still asks for its queue, or a thread has its lease
	 */
	boolean replyAfterGrant(Contender contender) {
		return Boolean.TRUE.equals(visit(contender.queueKey(), (queue) -> queue.replyAfterGrant(contender)));
	}

	@Nullable Contender contenderFor(Waiter waiter) {
		return visit(waiter.queueKey(), (queue) -> queue.contenderFor(waiter));
	}

	List<Waiter> waiters() {
		List<Waiter> waiters = new ArrayList<>();
		forEachQueue((queue) -> {
			if (!queue.isEmpty()) {
				waiters.addAll(queue.waiters());
			}
		});
		return waiters;
	}

	/**
	 * Return the leases of this JVM that have not ended.
	 */
	List<HeldLease> leases() {
		List<HeldLease> leases = allLeases();
		leases.removeIf(HeldLease::hasEnded);
		return leases;
	}

	/**
	 * Return whether any lease is left. A lease that has ended counts until its release
	 * is sent.
	 */
	boolean haveLeases() {
		return !allLeases().isEmpty();
	}

	private List<HeldLease> allLeases() {
		List<HeldLease> leases = new ArrayList<>();
		forEachQueue((queue) -> queue.addLeasesTo(leases));
		return leases;
	}

	/**
	 * Return the key of the queue with the contender or the lease of an owner, or null.
	 */
	@Nullable QueueKey find(String owner) {
		Contender contender = this.dispatcher.find(owner);
		if (contender != null) {
			return contender.queueKey();
		}
		for (HeldLease lease : allLeases()) {
			if (lease.owner().equals(owner)) {
				return lease.queueKey();
			}
		}
		return null;
	}

	/**
	 * Return the request of the contender or the lease of an owner, or null.
	 */
	@Nullable LeaseRequest requestOf(QueueKey queueKey, String owner) {
		Contender contender = this.dispatcher.find(owner);
		if (contender != null) {
			return contender.request();
		}
		HeldLease lease = visit(queueKey, (queue) -> queue.leaseOf(owner));
		return (lease != null) ? lease.request() : null;
	}

	private <T> @Nullable T visit(QueueKey queueKey, Function<LocalQueue, @Nullable T> visitor) {
		Map<QueueKey, LocalQueue> part = part(queueKey);
		synchronized (part) {
			LocalQueue queue = part.get(queueKey);
			return (queue != null) ? visitor.apply(queue) : null;
		}
	}

	/**
	 * Visit the queues of one lock, whatever their options. The visitor must not block.
	 */
	void forEachQueue(String key, Consumer<LocalQueue> visitor) {
		Map<QueueKey, LocalQueue> part = part(key);
		synchronized (part) {
			part.forEach((queueKey, queue) -> {
				if (queueKey.key().equals(key)) {
					visitor.accept(queue);
				}
			});
		}
	}

	private void forEachQueue(Consumer<LocalQueue> visitor) {
		for (Map<QueueKey, LocalQueue> part : this.parts) {
			synchronized (part) {
				part.values().forEach(visitor);
			}
		}
	}

	private Map<QueueKey, LocalQueue> part(QueueKey queueKey) {
		return part(queueKey.key());
	}

	private Map<QueueKey, LocalQueue> part(String key) {
		int hash = key.hashCode();
		return this.parts.get((hash ^ (hash >>> 16)) & (PARTS - 1));
	}

}
