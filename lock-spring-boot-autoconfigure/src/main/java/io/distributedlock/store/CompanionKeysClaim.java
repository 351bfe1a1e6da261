package io.distributedlock.store;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

import io.distributedlock.InternalApi;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.LockTimer;
import org.jspecify.annotations.Nullable;

/**
 * The companion keys of one lease: either a {@link TokenUse}, or how far an owner has got
 * with the former keys of its lock. All requests of the owner carry the same claim, so
 * the {@link CompanionKeysStore} needs no table of owners.
 * <p>
 * The requests of an owner {@link #inTurn take turns}, as one of them could otherwise
 * give back the key or the place in a queue that another one counts on. A store may
 * repeat a release, so former keys that were given back are never requested under the
 * same owner IDs again.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class CompanionKeysClaim {

	private final List<String> keys;

	/**
	 * The use of a lock token, or null if the claim is for former keys. A use has several
	 * keys, too, but holds them from the start.
	 */
	private final @Nullable TokenUse tokenUse;

	/**
	 * The former keys that were given back, until the store confirms their release.
	 */
	private final List<LeaseRequest> unreleased = new ArrayList<>(0);

	/**
	 * The number in the owner IDs of the former keys.
	 */
	private int round;

	/**
	 * Whether the store may know these owner IDs.
	 */
	private boolean requested;

	/**
	 * Whether the former key may have been granted before the current one.
	 */
	private boolean early;

	private @Nullable CompletableFuture<AcquireReply> latestReply;

	/**
	 * Fails if the request whose turn it is has kept the next one waiting for too long.
	 */
	private CompletableFuture<AcquireReply> turnTimeout = new CompletableFuture<>();

	private boolean latestAwaitsItsTurn;

	private volatile AcquireReply.@Nullable Busy refusal;

	private volatile boolean ended;

	private CompanionKeysClaim(List<String> keys) {
		this.keys = keys;
		this.tokenUse = null;
	}

	CompanionKeysClaim(TokenUse tokenUse) {
		this.keys = tokenUse.owner().formerKeys();
		this.tokenUse = tokenUse;
	}

	/**
	 * Let the first request of an owner ask for former keys, too.
	 * @param request the request for the current key
	 * @param formerKeys the former keys, sorted
	 * @return the same request if there are none, or else one with another owner ID
	 */
	public static LeaseRequest addTo(LeaseRequest request, List<String> formerKeys) {
		return formerKeys.isEmpty() ? request
				: new LeaseRequest(request.key(), FormerKeyOwnerIds.naming(request.owner(), formerKeys), request.ttl(),
						request.waited(), new CompanionKeysClaim(formerKeys));
	}

	List<String> keys() {
		return this.keys;
	}

	@Nullable TokenUse tokenUse() {
		return this.tokenUse;
	}

	/**
	 * Return the number of all keys of the lease in the store.
	 */
	int size() {
		return (this.tokenUse != null) ? this.tokenUse.size() : 1 + this.keys.size();
	}

	/**
	 * Make a request as soon as the one before it has ended. All requests that arrive
	 * meanwhile share one reply. It comes from a later request to the store, so their
	 * lease lasts no shorter than they assume.
	 * @param responseTimeout how long to wait for the earlier request, for each key
	 * @param request is told whether it is the first one of this owner. It must pass each
	 * reply through {@link #withinTurn}
	 */
	CompletionStage<AcquireReply> inTurn(Duration responseTimeout, LockTimer timeouts,
			Function<Boolean, CompletionStage<AcquireReply>> request) {
		CompletableFuture<Boolean> turn = new CompletableFuture<>();
		CompletableFuture<AcquireReply> reply = turn.thenCompose(request);
		CompletableFuture<AcquireReply> before;
		CompletableFuture<AcquireReply> timeout;
		synchronized (this) {
			before = this.latestReply;
			if (before != null && this.latestAwaitsItsTurn) {
				return before;
			}
			this.latestReply = reply;
			this.latestAwaitsItsTurn = before != null;
			timeout = this.turnTimeout;
		}
		if (before == null) {
			turn.complete(true);
			return reply;
		}
		CompletionStage<AcquireReply> earlier = before;
		earlier.whenComplete((ignored, failure) -> {
			synchronized (this) {
				this.latestAwaitsItsTurn = false;
				this.turnTimeout = new CompletableFuture<>();
			}
			turn.complete(false);
		});
		earlier = timeouts.limit(before.copy(), responseTimeout.toNanos() * size());
		earlier.whenComplete((ignored, failure) -> {
			if (!before.isDone()) {
				timeout.completeExceptionally(new LockStoreUnavailableException("a reply is missing", failure));
			}
		});
		return reply;
	}

	/**
	 * Fail a reply if its turn times out first. The request then ends as after a broken
	 * connection, so a late reply cannot give back a key that a later request has got.
	 */
	synchronized CompletionStage<AcquireReply> withinTurn(CompletionStage<AcquireReply> reply) {
		return reply.applyToEither(this.turnTimeout, Function.identity());
	}

	/**
	 * Return the requests for the former keys.
	 */
	synchronized List<LeaseRequest> requests(LeaseRequest request) {
		List<LeaseRequest> requests = new ArrayList<>(this.keys.size());
		for (int i = 0; i < this.keys.size(); i++) {
			String owner = FormerKeyOwnerIds.forFormerKey(request.owner(), this.round, i);
			requests.add(new LeaseRequest(this.keys.get(i), owner, request.ttl(), request.waited()));
		}
		return requests;
	}

	/**
	 * Record that the former keys are requested.
	 * @param early whether the owner is not yet known to hold the current key
	 * @return the requests to send
	 */
	synchronized List<LeaseRequest> request(LeaseRequest request, boolean early) {
		this.requested = true;
		this.early |= early;
		return requests(request);
	}

	/**
	 * Record that the store has replied for the former keys.
	 * @return whether they may have been granted before the current key
	 */
	synchronized boolean replied() {
		boolean wasEarly = this.early;
		this.early = false;
		return wasEarly;
	}

	/**
	 * Go on with new owner IDs, as the store has kept nothing under the present ones.
	 */
	synchronized void nextRound() {
		this.round++;
		this.requested = false;
		this.early = false;
	}

	/**
	 * Give up the former keys, and the places in their queues. They are then
	 * {@link #unreleased}.
	 */
	synchronized void giveBack(LeaseRequest request) {
		if (this.requested) {
			this.unreleased.addAll(requests(request));
			nextRound();
		}
	}

	synchronized List<LeaseRequest> unreleased() {
		return this.unreleased.isEmpty() ? List.of() : List.copyOf(this.unreleased);
	}

	synchronized void released(LeaseRequest former) {
		this.unreleased.remove(former);
	}

	/**
	 * Return the requests for the former keys, or none if they were not sent.
	 */
	synchronized List<LeaseRequest> requested(LeaseRequest request) {
		return this.requested ? requests(request) : List.of();
	}

	/**
	 * Record that a former key is busy for an owner that does not wait. It gives back its
	 * current key, whose owner ID cannot change, so the refusal is final.
	 */
	void refuse(AcquireReply.Busy busy) {
		this.refusal = busy;
	}

	AcquireReply.@Nullable Busy refusal() {
		return this.refusal;
	}

	/**
	 * Record that the owner has begun to release or keep its lock.
	 */
	void markEnded() {
		this.ended = true;
	}

	boolean hasEnded() {
		return this.ended;
	}

	@Override
	public String toString() {
		return this.keys.toString();
	}

}
