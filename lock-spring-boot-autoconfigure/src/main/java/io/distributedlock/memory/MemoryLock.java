package io.distributedlock.memory;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import org.jspecify.annotations.Nullable;

/**
 * One lock in memory: its holders and its waiters. Not thread-safe.
 */
final class MemoryLock {

	/**
	 * One lease for each holder, the oldest first.
	 */
	private final List<Lease> leases = new ArrayList<>(1);

	/**
	 * A released lease, which is reused so that a use of a lock creates no object.
	 */
	private @Nullable Lease spare;

	private long latestToken;

	/**
	 * The places of the waiters, the longest wait first.
	 */
	private final List<Place> queue = new ArrayList<>(0);

	/**
	 * The actions to run after the change, or null if there are none.
	 */
	private @Nullable List<Runnable> afterwards;

	/**
	 * Forget the holders whose time is over. Must be called before each change.
	 */
	void expire(long now) {
		for (int i = this.leases.size() - 1; i >= 0; i--) {
			if (now - this.leases.get(i).expiresAt >= 0) {
				this.leases.remove(i);
			}
		}
	}

	boolean isFree() {
		return this.leases.isEmpty();
	}

	/**
	 * Return whether an owner may enter: it is next, and the holders, if any, leave room
	 * for it.
	 */
	boolean isOpenTo(LeaseRequest request) {
		return isNext(request) && (isFree() || (isShared() && request.permits() > this.leases.size()));
	}

	/**
	 * Return whether the holders accept others.
	 */
	boolean isShared() {
		return !isFree() && LeaseRequest.permits(holder()) > 1;
	}

	/**
	 * Return the lease of an owner, or null if it does not hold the lock.
	 */
	@Nullable Lease leaseOf(String owner) {
		for (int i = 0; i < this.leases.size(); i++) {
			if (this.leases.get(i).owner.equals(owner)) {
				return this.leases.get(i);
			}
		}
		return null;
	}

	/**
	 * Make an owner a holder for the given time, and take it out of the queue.
	 */
	Lease grant(LeaseRequest request, Duration time, long token, long now) {
		dequeue(request);
		Lease lease = (this.spare != null) ? this.spare : new Lease();
		this.spare = null;
		lease.owner = request.owner();
		lease.fencingToken = token;
		lease.grantedAt = now;
		lease.keep(time, now);
		this.leases.add(lease);
		this.latestToken = token;
		return lease;
	}

	void release(Lease lease) {
		this.leases.remove(lease);
		this.spare = lease;
	}

	void releaseAll() {
		this.leases.clear();
	}

	/**
	 * Return the owner ID of the oldest holder. The lock must not be free.
	 */
	String holder() {
		return this.leases.get(0).owner;
	}

	Duration heldFor(long now) {
		return Duration.ofNanos(now - this.leases.get(0).grantedAt);
	}

	/**
	 * Return the owner IDs of all holders.
	 */
	List<String> holders() {
		return this.leases.stream().map((lease) -> lease.owner).toList();
	}

	/**
	 * Return the last token of the latest grant.
	 */
	long lastToken() {
		return this.latestToken + LockStore.TOKENS_PER_GRANT - 1;
	}

	Duration untilFirstEnd(long now) {
		return Duration.ofNanos(this.leases.stream().mapToLong((lease) -> lease.expiresAt - now).min().orElse(0));
	}

	Duration untilLastEnd(long now) {
		return Duration.ofNanos(this.leases.stream().mapToLong((lease) -> lease.expiresAt - now).max().orElse(0));
	}

	/**
	 * Give an owner a place behind all that have waited longer, unless it has a place.
	 */
	void enqueue(LeaseRequest request, long now) {
		if (this.queue.stream().noneMatch((place) -> place.isOf(request))) {
			long since = now - request.waited().toNanos();
			int index = this.queue.size();
			while (index > 0 && this.queue.get(index - 1).since() - since > 0) {
				index--;
			}
			this.queue.add(index, new Place(request, since));
		}
	}

	void dequeue(LeaseRequest request) {
		if (!this.queue.isEmpty()) {
			this.queue.removeIf((place) -> place.isOf(request));
		}
	}

	/**
	 * Return whether no other owner has waited longer.
	 */
	boolean isNext(LeaseRequest request) {
		return this.queue.isEmpty() || this.queue.get(0).isOf(request);
	}

	@Nullable LeaseRequest first() {
		return this.queue.isEmpty() ? null : this.queue.get(0).request();
	}

	/**
	 * Return the owner IDs of the waiters, the longest wait first.
	 */
	List<String> waiters() {
		return this.queue.stream().map((place) -> place.request().owner()).toList();
	}

	/**
	 * Plan an action for after the change. It may use other locks.
	 */
	void afterwards(Runnable action) {
		if (this.afterwards == null) {
			this.afterwards = new ArrayList<>(1);
		}
		this.afterwards.add(action);
	}

	/**
	 * Take out the planned actions, or null if there are none.
	 */
	@Nullable List<Runnable> takeAfterwards() {
		List<Runnable> actions = this.afterwards;
		this.afterwards = null;
		return actions;
	}

	boolean isUnused(long now) {
		expire(now);
		return isFree() && this.queue.isEmpty();
	}

	/**
	 * The lease of one holder.
	 */
	static final class Lease {

		private String owner = "";

		private long fencingToken;

		private long grantedAt;

		private long expiresAt;

		long fencingToken() {
			return this.fencingToken;
		}

		/**
		 * Start the time to live anew, but never shorten it.
		 */
		void renew(Duration ttl, long now) {
			this.expiresAt = now + Math.max(ttl.toNanos(), this.expiresAt - now);
		}

		/**
		 * Start the time to live anew, even if that shortens it.
		 */
		void keep(Duration ttl, long now) {
			this.expiresAt = now + ttl.toNanos();
		}

	}

	/**
	 * A place in the queue.
	 */
	private record Place(LeaseRequest request, long since) {

		boolean isOf(LeaseRequest other) {
			return this.request.owner().equals(other.owner());
		}

	}

}
