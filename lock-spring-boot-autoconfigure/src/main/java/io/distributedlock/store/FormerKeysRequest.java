package io.distributedlock.store;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.FormerKeysClaim.Round;
import org.jspecify.annotations.Nullable;

/**
 * A request of the engine for a lock with former keys, as requests for each key.
 * <p>
 * Earlier versions that hold both spellings take the current one first. So an owner waits
 * for a former key while it holds the current one, but never the other way round: it
 * gives back a former key that it has got too early.
 * <p>
 * The fencing token is that of the former key, which earlier versions continue. It is
 * granted last, and tokens follow the clock of the store, so they also rise for callers
 * that hold only the current key.
 */
final class FormerKeysRequest implements KeyGroup {

	private final LockStore store;

	private final LeaseRequest request;

	private final LeaseRequest current;

	private final FormerKeysClaim claim;

	FormerKeysRequest(LockStore store, LeaseRequest request, FormerKeysClaim claim) {
		this.store = store;
		this.request = request;
		this.current = new LeaseRequest(request.key(), request.owner(), request.ttl(), request.waited());
		this.claim = claim;
	}

	/**
	 * Acquire all keys.
	 * @param together whether to request the former key in the same round trip. Not for
	 * owners that do not wait: two of them could get one key each, and both give up
	 */
	CompletionStage<AcquireReply> acquire(boolean enqueue, boolean together) {
		if (this.claim.refusal() != null) {
			return conclude(null, enqueue);
		}
		Round round = this.claim.round();
		boolean wasGranted = round.isGranted();
		CompletionStage<AcquireReply> first = this.store.acquire(this.current, enqueue);
		CompletionStage<@Nullable AcquireReply> reply;
		if (together && this.claim.keys().size() == 1) {
			round.request(false);
			reply = first.thenCombine(acquireFormer(this.claim.requests(this.request, round), enqueue),
					(ofCurrent, ofFormer) -> decide(round, wasGranted, ofCurrent, ofFormer, enqueue));
		}
		else {
			reply = first
				.thenCompose((ofCurrent) -> acquireAfter(ofCurrent, round, enqueue).<@Nullable AcquireReply>thenApply(
						(ofFormer) -> decide(round, wasGranted, ofCurrent, ofFormer, enqueue)));
		}
		return reply.whenComplete((decided, failure) -> {
			this.claim.requestEnded(round);
			releaseEndedRounds(new ArrayList<>());
		}).thenCompose((decided) -> conclude(decided, enqueue));
	}

	private CompletionStage<AcquireReply> acquireAfter(AcquireReply ofCurrent, Round round, boolean enqueue) {
		if (!(ofCurrent instanceof Granted)) {
			return CompletableFuture.completedFuture(ofCurrent);
		}
		round.request(true);
		return acquireFormer(this.claim.requests(this.request, round), enqueue);
	}

	/**
	 * Acquire former keys in their order, up to the first that is busy.
	 */
	private CompletionStage<AcquireReply> acquireFormer(List<LeaseRequest> requests, boolean enqueue) {
		CompletionStage<AcquireReply> reply = this.store.acquire(requests.get(0), enqueue);
		for (LeaseRequest next : requests.subList(1, requests.size())) {
			reply = reply.thenCompose((before) -> (before instanceof Granted) ? this.store.acquire(next, enqueue)
					: CompletableFuture.completedFuture(before));
		}
		return reply;
	}

	/**
	 * Return the reply for the engine, or null if the keys must be requested again.
	 */
	private @Nullable AcquireReply decide(Round round, boolean wasGranted, AcquireReply ofCurrent,
			AcquireReply ofFormer, boolean enqueue) {
		if (!(ofCurrent instanceof Granted granted)) {
			// A quorum names the owner itself if it has granted an earlier request
			if (!(ofCurrent instanceof Busy busy && busy.holder().equals(this.request.owner()))) {
				this.claim.end(round, wasGranted, false);
			}
			return ofCurrent;
		}
		if (ofFormer instanceof Granted former) {
			if (former.fencingToken() < granted.fencingToken() && !round.isAfterCurrent() && !round.isGranted()) {
				// A holder of the current key alone may have come in between
				this.claim.end(round, false, true);
				return null;
			}
			return this.claim.grant(round) ? former : null;
		}
		if (ofFormer instanceof Busy busy) {
			round.waits();
			if (this.claim.requests(this.request, round)
				.stream()
				.anyMatch((own) -> own.owner().equals(busy.holder()))) {
				return new Busy(this.request.owner(), busy.remaining(), busy.queued(), busy.heldFor());
			}
			if (!enqueue) {
				this.claim.refuse(busy);
			}
		}
		return ofFormer;
	}

	private CompletionStage<AcquireReply> conclude(@Nullable AcquireReply decided, boolean enqueue) {
		Busy refusal = this.claim.refusal();
		if (refusal != null) {
			// The engine sends no release for an owner that was not queued
			return release().thenApply((released) -> refusal);
		}
		return (decided != null) ? CompletableFuture.completedFuture(decided) : acquire(enqueue, enqueue);
	}

	/**
	 * Return the requests that renew the lock, that for the current key first.
	 */
	@Override
	public List<LeaseRequest> renewals() {
		List<LeaseRequest> all = new ArrayList<>(List.of(this.current));
		all.addAll(this.claim.requests(this.request, this.claim.round()));
		return all;
	}

	/**
	 * Combine the replies to the {@link #renewals()}. If one key is lost, the others are
	 * released, as they would keep callers out of a lock that has no holder.
	 */
	@Override
	public RenewReply renewed(List<RenewReply> replies) {
		if (!replies.contains(RenewReply.LOST)) {
			return RenewReply.ofAll(replies);
		}
		if (!this.claim.hasEnded() && !replies.stream().allMatch(RenewReply.LOST::equals)) {
			// If this fails, the holder's release follows, or the keys expire
			release();
		}
		return RenewReply.LOST;
	}

	@Override
	public CompletionStage<Boolean> release() {
		return end(false);
	}

	@Override
	public CompletionStage<Boolean> keep() {
		return end(true);
	}

	CompletionStage<Boolean> transfer(String successor) {
		// A renewal that overlaps must not release the keys that are still to come
		this.claim.markEnded();
		List<CompletionStage<Boolean>> replies = new ArrayList<>(List.of(this.store.transfer(this.current, successor)));
		for (LeaseRequest former : this.claim.requests(this.request, this.claim.round())) {
			// Only a refusal of the first key may be thrown: it leaves the lock unchanged
			replies.add(CompletableFuture.completedFuture(former)
				.thenCompose((one) -> this.store.transfer(one, successor)));
		}
		return all(replies);
	}

	/**
	 * Release or keep all keys, the current one last, so that its next holder finds the
	 * others free.
	 * @return whether the owner held all of them
	 */
	private CompletionStage<Boolean> end(boolean keep) {
		this.claim.markEnded();
		List<CompletionStage<Boolean>> replies = new ArrayList<>(2);
		releaseEndedRounds(replies);
		Round round = this.claim.round();
		if (round.isRequested()) {
			this.claim.requests(this.request, round).forEach((former) -> replies.add(send(former, keep)));
		}
		replies.add(send(this.current, keep));
		return all(replies);
	}

	private void releaseEndedRounds(List<CompletionStage<Boolean>> replies) {
		for (Round round : this.claim.unreleased()) {
			List<LeaseRequest> requests = this.claim.requests(this.request, round);
			replies.add(all(requests.stream().map((former) -> send(former, false)).toList()).thenApply((held) -> {
				this.claim.released(round);
				return true;
			}));
		}
	}

	/**
	 * An exception for one key must not prevent the release of the others.
	 */
	private CompletionStage<Boolean> send(LeaseRequest one, boolean keep) {
		try {
			return keep ? this.store.keep(one) : this.store.release(one);
		}
		catch (RuntimeException ex) {
			return CompletableFuture.failedFuture(ex);
		}
	}

	static CompletionStage<Boolean> all(List<CompletionStage<Boolean>> replies) {
		CompletionStage<Boolean> all = replies.get(0);
		for (CompletionStage<Boolean> next : replies.subList(1, replies.size())) {
			all = all.thenCombine(next, Boolean::logicalAnd);
		}
		return all;
	}

}
