package io.distributedlock.engine;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import org.jspecify.annotations.Nullable;

/**
 * An example of a store with only the four required methods. Each method is atomic, as a
 * script or a transaction on a server would be.
 */
final class SmallestLockStore implements LockStore {

	private final Map<String, Grant> grants = new HashMap<>();

	/**
	 * The last fencing token of the latest grant. One sequence serves all keys.
	 */
	private long lastToken;

	@Override
	public synchronized CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
		Grant grant = find(request.key());
		if (grant == null) {
			grant = new Grant(request.owner(), this.lastToken + 1, endOf(request));
			this.lastToken += TOKENS_PER_GRANT;
			this.grants.put(request.key(), grant);
		}
		return CompletableFuture.completedStage(prolong(request) ? new AcquireReply.Granted(grant.firstToken())
				: new AcquireReply.Busy(grant.owner(), grant.remaining(), false));
	}

	@Override
	public synchronized CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
		return CompletableFuture.completedStage(
				requests.stream().map((request) -> prolong(request) ? RenewReply.RENEWED : RenewReply.LOST).toList());
	}

	@Override
	public synchronized CompletionStage<Boolean> release(LeaseRequest request) {
		Grant grant = find(request.key());
		boolean held = grant != null && grant.owner().equals(request.owner());
		if (held) {
			this.grants.remove(request.key());
		}
		return CompletableFuture.completedStage(held);
	}

	@Override
	public synchronized CompletionStage<LockState> inspect(String key) {
		Grant grant = find(key);
		return CompletableFuture.completedStage((grant != null)
				? new LockState(key, grant.owner(), grant.remaining(), grant.firstToken() + TOKENS_PER_GRANT - 1)
				: new LockState(key, null, Duration.ZERO, 0));
	}

	/**
	 * Let a lock last at least for the time to live of the request, if its owner holds
	 * it.
	 * @return whether the owner holds the lock
	 */
	private boolean prolong(LeaseRequest request) {
		Grant grant = find(request.key());
		if (grant == null || !grant.owner().equals(request.owner())) {
			return false;
		}
		if (request.ttl().compareTo(grant.remaining()) > 0) {
			this.grants.put(request.key(), new Grant(grant.owner(), grant.firstToken(), endOf(request)));
		}
		return true;
	}

	/**
	 * Return the grant of a key, or null if there is none or it has expired.
	 */
	private @Nullable Grant find(String key) {
		return this.grants.computeIfPresent(key, (ignored, grant) -> grant.remaining().isZero() ? null : grant);
	}

	private static long endOf(LeaseRequest request) {
		return System.nanoTime() + request.ttl().toNanos();
	}

	private record Grant(String owner, long firstToken, long end) {

		Duration remaining() {
			return Duration.ofNanos(Math.max(this.end - System.nanoTime(), 0));
		}

	}

}
