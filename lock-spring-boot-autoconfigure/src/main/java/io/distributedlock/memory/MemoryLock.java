package io.distributedlock.memory;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import org.jspecify.annotations.Nullable;

/**
 * One lock in memory: its holders and its waiters. Not thread-safe.
 * <p>
 * A shared lock may have several holders. All methods are about one of them, which is
 * {@link #holder() the holder} until {@link #isHeldBy} chooses another one.
 */
final class MemoryLock {

	private @Nullable LeaseRequest holder;

	private long fencingToken;

	private long latestToken;

	private long grantedAt;

	private long expiresAt;

	/**
	 * The other holders of a shared lock, or null if there are none.
	 */
	private @Nullable List<Hold> others;

	/**
	 * The places of the waiters, the longest wait first. Null until there is a waiter.
	 */
	private @Nullable List<Place> queue;

	/**
	 * The actions to run after the change, or null if there are none.
	 */
	private @Nullable List<Runnable> afterwards;

	boolean isFree(long now) {
		return this.holder == null || now - this.expiresAt >= 0;
	}

	/**
	 * Return whether an owner holds the lock. Of several holders, it becomes the one that
	 * the other methods are about.
	 */
	boolean isHeldBy(String owner, long now) {
		if (isFree(now) || holder().equals(owner)) {
			return !isFree(now);
		}
		Hold other = takeOther(owner);
		if (other != null) {
			addToOthers();
			choose(other);
		}
		return other != null;
	}

	private @Nullable Hold takeOther(String owner) {
		if (this.others != null) {
			for (int i = 0; i < this.others.size(); i++) {
				if (this.others.get(i).request().owner().equals(owner)) {
					return this.others.remove(i);
				}
			}
		}
		return null;
	}

	/**
	 * Forget the holders whose time is over. Must be called before each change.
	 */
	void expire(long now) {
		if (this.others != null) {
			this.others.removeIf((hold) -> now - hold.expiresAt() >= 0);
			if (isFree(now) && !this.others.isEmpty()) {
				choose(this.others.remove(0));
			}
			if (this.others.isEmpty()) {
				this.others = null;
			}
		}
	}

	private void choose(Hold hold) {
		this.holder = hold.request();
		this.fencingToken = hold.fencingToken();
		this.grantedAt = hold.grantedAt();
		this.expiresAt = hold.expiresAt();
	}

	private void addToOthers() {
		if (this.holder != null) {
			if (this.others == null) {
				this.others = new ArrayList<>();
			}
			this.others.add(new Hold(this.holder, this.fencingToken, this.grantedAt, this.expiresAt));
		}
	}

	/**
	 * Return whether the holders accept others.
	 */
	boolean isShared(long now) {
		return !isFree(now) && this.holder != null && this.holder.permits() > 1;
	}

	/**
	 * Return whether an owner may hold the lock together with its holders.
	 */
	boolean isOpenTo(LeaseRequest request, long now) {
		return isShared(now) && isNext(request) && request.permits() > holders();
	}

	private int holders() {
		return 1 + ((this.others != null) ? this.others.size() : 0);
	}

	/**
	 * Add a holder. It becomes the one that the other methods are about.
	 */
	void join(LeaseRequest request, Duration time, long token, long now) {
		dequeue(request);
		addToOthers();
		keepFor(request, time, token, now);
	}

	/**
	 * Return the owner tokens of all holders.
	 */
	List<String> holderTokens() {
		List<String> tokens = new ArrayList<>(List.of(holder()));
		if (this.others != null) {
			this.others.forEach((hold) -> tokens.add(hold.request().owner()));
		}
		return tokens;
	}

	String holder() {
		return (this.holder != null) ? this.holder.owner() : "";
	}

	long fencingToken() {
		return this.fencingToken;
	}

	/**
	 * Return the last token of the latest grant.
	 */
	long lastToken() {
		return this.latestToken + LockStore.TOKENS_PER_GRANT - 1;
	}

	Duration heldFor(long now) {
		return Duration.ofNanos(now - this.grantedAt);
	}

	/**
	 * Return the time until the last of all leases ends.
	 */
	Duration remaining(long now) {
		long last = this.expiresAt - now;
		if (this.others != null) {
			for (Hold other : this.others) {
				last = Math.max(last, other.expiresAt() - now);
			}
		}
		return Duration.ofNanos(last);
	}

	/**
	 * Return the time until the first of all leases ends.
	 */
	Duration untilFirstEnd(long now) {
		long first = this.expiresAt - now;
		if (this.others != null) {
			for (Hold other : this.others) {
				first = Math.min(first, other.expiresAt() - now);
			}
		}
		return Duration.ofNanos(first);
	}

	void grant(LeaseRequest request, long token, long now) {
		dequeue(request);
		keepFor(request, request.ttl(), token, now);
	}

	/**
	 * Keep the lock for an owner for a moment. It gets its full time to live when it
	 * asks.
	 */
	void keepFor(LeaseRequest request, Duration time, long token, long now) {
		this.holder = request;
		this.fencingToken = token;
		this.latestToken = token;
		this.grantedAt = now;
		this.expiresAt = now + time.toNanos();
	}

	/**
	 * Start the time to live anew, but never shorten it.
	 */
	void renew(LeaseRequest request, long now) {
		long end = now + request.ttl().toNanos();
		if (end - this.expiresAt > 0) {
			this.expiresAt = end;
		}
	}

	/**
	 * Start the time to live anew, even if that shortens it.
	 */
	void keep(LeaseRequest request, long now) {
		this.expiresAt = now + request.ttl().toNanos();
	}

	/**
	 * End the lease of the holder. A shared lock may have others.
	 */
	void leave(long now) {
		this.holder = null;
		expire(now);
	}

	/**
	 * End the leases of all holders.
	 */
	void free() {
		this.holder = null;
		this.others = null;
	}

	/**
	 * Give an owner a place behind all that have waited longer, unless it has a place.
	 */
	void enqueue(LeaseRequest request, long now) {
		if (this.queue == null) {
			this.queue = new ArrayList<>(2);
		}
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
		if (this.queue != null) {
			this.queue.removeIf((place) -> place.isOf(request));
		}
	}

	/**
	 * Return whether no other owner has waited longer.
	 */
	boolean isNext(LeaseRequest request) {
		return this.queue == null || this.queue.isEmpty() || this.queue.get(0).isOf(request);
	}

	@Nullable LeaseRequest first() {
		return (this.queue != null && !this.queue.isEmpty()) ? this.queue.get(0).request() : null;
	}

	@Nullable LeaseRequest poll() {
		return (this.queue != null && !this.queue.isEmpty()) ? this.queue.remove(0).request() : null;
	}

	/**
	 * Return the owner tokens of the waiters, the longest wait first.
	 */
	List<String> waiters() {
		return (this.queue != null) ? this.queue.stream().map((place) -> place.request().owner()).toList() : List.of();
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
		return isFree(now) && (this.queue == null || this.queue.isEmpty());
	}

	/**
	 * The lease of one of several holders.
	 */
	private record Hold(LeaseRequest request, long fencingToken, long grantedAt, long expiresAt) {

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
