package io.distributedlock.engine;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.watch.Obstacle;
import org.jspecify.annotations.Nullable;

/**
 * Ends waits early because too many callers wait, and enforces {@code maxWaiters}.
 * <p>
 * A caller joins its queue before it can be refused. Whether it has to wait at all may
 * depend on the reply of the store: any number of readers can enter a free lock together.
 */
final class Refusals {

	/**
	 * How long a request may go without a reply during an outage before its lock counts
	 * as affected. An outage can be limited to one of several servers.
	 */
	private static final long PATIENCE = Duration.ofMillis(100).toNanos();

	private static final Set<Obstacle> ANY_OBSTACLE = Set.of(Obstacle.values());

	private final EngineServices services;

	private final QueueRegistry queues;

	private final StoreHealth health;

	Refusals(EngineServices services, QueueRegistry queues) {
		this.services = services;
		this.queues = queues;
		this.health = services.health();
	}

	/**
	 * Refuse the callers of a key that have {@code maxWaiters} waiters ahead of them.
	 * @param latest the caller that has just arrived, or has found the lock busy
	 */
	void enforceLimit(Waiter latest) {
		if (latest.queueKey().waits() && limitOf(latest) != null) {
			List<Waiter> waiters = waitersOf(latest.key());
			int ahead = 0;
			for (Waiter waiter : waiters) {
				Integer limit = limitOf(waiter);
				if (limit == null || ahead < limit) {
					ahead++;
				}
				else {
					refuse(waiter,
							"its limit of waiters in this instance is reached ('maxWaiters' is %d)".formatted(limit),
							ANY_OBSTACLE, false);
				}
			}
		}
	}

	private @Nullable Integer limitOf(Waiter waiter) {
		Integer own = waiter.spec().maxWaiters();
		// The default limit does not apply to Lock.lock(), which cannot report a busy
		// lock and would only try again
		return (own != null || waiter.blocksWithoutLimit()) ? own : this.services.settings().maxWaiters();
	}

	/**
	 * Return the callers that are known to wait for a key, in the order of their arrival.
	 */
	private List<Waiter> waitersOf(String key) {
		List<List<Waiter>> byQueue = new ArrayList<>();
		this.queues.forEachQueue(key, (queue) -> {
			List<Waiter> waiters = queue.waiters();
			waiters.removeIf((waiter) -> waiter.isClaimed() || !waiter.queueKey().waits() || mayEnter(waiter));
			byQueue.add(waiters);
		});
		return (byQueue.size() == 1) ? byQueue.get(0)
				: byQueue.stream().flatMap(List::stream).sorted(Comparator.comparingLong(Waiter::startedAt)).toList();
	}

	/**
	 * Return whether the store has yet to say that the lock is busy for a caller. Call
	 * this only while the caller's queue is locked.
	 */
	private static boolean mayEnter(Waiter waiter) {
		Contender own = waiter.contender();
		return own != null && !own.isFoundBusy();
	}

	/**
	 * End a wait now: as unavailable if an outage affects the lock, and otherwise as
	 * busy. A caller whose lock may be free keeps waiting for the reply of the store.
	 * @param reason the cause for the message, as a clause
	 * @param obstacles the wait continues unless its obstacle is one of these
	 * @param urgent whether, during an outage, the caller may not even wait for a reply
	 * @return the obstacle, or null if this call has not ended the wait
	 */
	@Nullable Obstacle refuse(Waiter waiter, String reason, Set<Obstacle> obstacles, boolean urgent) {
		long now = this.services.clock().nanoTime();
		LockStoreException outage = this.health.failure();
		SeenHolder holder = this.queues.holder(waiter, now);
		Optional<Obstacle> verdict = this.queues.takeOut(waiter.queueKey(), (queue) -> {
			boolean mayEnter = mayEnter(waiter);
			boolean unavailable = outage != null && isAffected(queue, waiter, (urgent && mayEnter) ? 0 : PATIENCE, now);
			Obstacle obstacle = unavailable ? Obstacle.OUTAGE : Obstacle.BUSY_LOCK;
			if ((mayEnter && !unavailable) || !obstacles.contains(obstacle) || !waiter.claim()) {
				return Optional.<Obstacle>empty();
			}
			queue.remove(waiter);
			return Optional.of(obstacle);
		});
		Obstacle obstacle = verdict.orElse(null);
		if (obstacle == Obstacle.BUSY_LOCK) {
			waiter.refusedBecause(reason);
			waiter.endBusy(holder);
		}
		else if (obstacle == Obstacle.OUTAGE && outage != null) {
			waiter.fail(unavailable(waiter, reason, outage));
		}
		return obstacle;
	}

	private static boolean isAffected(LocalQueue queue, Waiter waiter, long patience, long now) {
		HeldLease lease = queue.lease();
		Contender contender = queue.contenderFor(waiter);
		if (contender == null || (lease != null && lease.isHeld(now))) {
			return false;
		}
		return contender.failure() != null || (!contender.hasReply() && now - contender.askedAt(now) >= patience);
	}

	/**
	 * Create an error without a stack trace or cause. Refusals come by the thousand, and
	 * a web server logs each one that the application does not handle.
	 */
	private static LockStoreUnavailableException unavailable(Waiter waiter, String reason, LockStoreException outage) {
		LockStoreUnavailableException refusal = new LockStoreUnavailableException(
				"Lock '%s' was refused: the store is unavailable, and %s. Check the store, whose first failure was: %s"
					.formatted(waiter.key(), reason, outage.getMessage()),
				null);
		refusal.setStackTrace(new StackTraceElement[0]);
		return refusal;
	}

}
