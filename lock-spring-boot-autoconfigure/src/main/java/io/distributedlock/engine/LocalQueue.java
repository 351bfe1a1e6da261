package io.distributedlock.engine;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

import org.jspecify.annotations.Nullable;

/**
 * The threads of this JVM that want one lock, in the order of their arrival. Either one
 * of them holds it, or a contender asks the store for it on behalf of all.
 * <p>
 * In a fair queue, the contender stands for the first waiter only, and gets a place in
 * the queue of the store while another thread of this JVM still holds the lock. So the
 * store has one waiter of this JVM, however many there are.
 * <p>
 * The waiters form a linked list, so the queue needs no memory for them. Not thread-safe:
 * {@link LocalQueues} let in one thread at a time.
 */
final class LocalQueue {

	private @Nullable Waiter first;

	private @Nullable Waiter last;

	private @Nullable Contender contender;

	/**
	 * The waiter that the contender stands for in a fair queue.
	 */
	private @Nullable Waiter candidate;

	private @Nullable HeldLease lease;

	private long grantedAt;

	private boolean isFair() {
		return this.first != null && this.first.queueKey().fair();
	}

	boolean isEmpty() {
		return this.first == null;
	}

	/**
	 * Add a waiter that is in no queue.
	 */
	void add(Waiter waiter) {
		Waiter previous = this.last;
		waiter.link(previous, null);
		this.last = waiter;
		if (previous == null) {
			this.first = waiter;
		}
		else {
			previous.link(previous.previous(), waiter);
		}
	}

	/**
	 * Remove a waiter. Does nothing if it is in no queue.
	 */
	void remove(Waiter waiter) {
		Waiter previous = waiter.previous();
		Waiter next = waiter.next();
		if (previous == null && this.first != waiter) {
			return;
		}
		if (previous == null) {
			this.first = next;
		}
		else {
			previous.link(previous.previous(), next);
		}
		if (next == null) {
			this.last = previous;
		}
		else {
			next.link(previous, next.next());
		}
		waiter.link(null, null);
	}

	/**
	 * Return the waiters as they are now.
	 */
	List<Waiter> waiters() {
		List<Waiter> all = new ArrayList<>();
		for (Waiter waiter = this.first; waiter != null; waiter = waiter.next()) {
			all.add(waiter);
		}
		return all;
	}

	/**
	 * Return the waiter that needs a contender, or null if there is none.
	 */
	@Nullable Waiter waiterWithoutContender() {
		return (this.contender == null && (this.lease == null || isFair())) ? this.first : null;
	}

	boolean isUnused() {
		return isEmpty() && this.contender == null && this.lease == null;
	}

	@Nullable Contender contender() {
		return this.contender;
	}

	void contend(Contender contender) {
		this.contender = contender;
		this.candidate = isFair() ? this.first : null;
	}

	/**
	 * Take out the contender if the waiters that it stands for have gone.
	 * @return the contender, to be closed, or null
	 */
	@Nullable Contender takeUnneededContender() {
		Contender current = this.contender;
		boolean needed = !isEmpty() && (!isFair() || this.first == this.candidate);
		if (current != null && !needed) {
			this.contender = null;
			return current;
		}
		return null;
	}

	@Nullable HeldLease lease() {
		return this.lease;
	}

	@Nullable HeldLease leaseOf(String owner) {
		return (this.lease != null && this.lease.owner().equals(owner)) ? this.lease : null;
	}

	boolean uses(Contender other) {
		return other.equals(this.contender) || leaseOf(other.request().owner()) != null;
	}

	/**
	 * Give the lock that a contender has won to the first waiter.
	 * @return the waiter, to be woken, or null if there is none or the contender has been
	 * replaced
	 */
	@Nullable Waiter grant(Contender winner) {
		if (!winner.equals(this.contender)) {
			return null;
		}
		this.contender = null;
		this.grantedAt = winner.lease().acquiredAt();
		Waiter next = claimNext();
		return (next != null) ? give(next, winner.lease()) : null;
	}

	/**
	 * Pass the lease on to the next waiter, if there is one, enough of the lease is left,
	 * and other JVMs have not waited for too long.
	 * @return the waiter, to be woken, or null
	 */
	@Nullable Waiter pass(HeldLease from, long now, int maxPasses, long maxTime) {
		if (isFair() || !from.equals(this.lease) || from.timesPassed() >= maxPasses || now - this.grantedAt >= maxTime
				|| !from.isFitToPass(now)) {
			return null;
		}
		Waiter next = claimNext();
		return (next != null) ? give(next, from.passOn(now)) : null;
	}

	private Waiter give(Waiter waiter, HeldLease given) {
		this.lease = given;
		given.giveTo(waiter);
		return waiter;
	}

	/**
	 * Take out the lease of an owner that has lost the lock, so that it is not passed on.
	 * @return the lease, or null if this owner has none here
	 */
	@Nullable HeldLease takeLease(String owner) {
		HeldLease taken = leaseOf(owner);
		if (taken != null) {
			this.lease = null;
		}
		return taken;
	}

	/**
	 * Forget a lease that has ended, unless another one has replaced it.
	 */
	void forget(HeldLease ended) {
		if (ended.equals(this.lease)) {
			this.lease = null;
		}
	}

	/**
	 * Take out and claim the waiters whose wait is over.
	 * @param isOver tells whether the wait of a waiter is over
	 * @return the waiters, to be woken
	 */
	List<Waiter> claimAll(Predicate<Waiter> isOver) {
		List<Waiter> claimed = new ArrayList<>();
		Waiter waiter = this.first;
		while (waiter != null) {
			Waiter next = waiter.next();
			if (isOver.test(waiter)) {
				remove(waiter);
				if (waiter.claim()) {
					claimed.add(waiter);
				}
			}
			waiter = next;
		}
		return claimed;
	}

	private @Nullable Waiter claimNext() {
		Waiter next = this.first;
		while (next != null) {
			remove(next);
			if (next.claim()) {
				return next;
			}
			next = this.first;
		}
		return null;
	}

}
