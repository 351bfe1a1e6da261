package io.distributedlock.redis;

import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Collectors;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.redis.internal.RedisErrors;
import io.distributedlock.redis.internal.RedisKeys;
import io.distributedlock.store.LeaseRequest;
import io.lettuce.core.cluster.SlotHash;

/**
 * The slots of a Cluster. A script sees the keys of one slot only, so a request about
 * many locks becomes one request for each slot. The replies of the other primaries count
 * even if one is dead or hung.
 */
final class ClusterSlots {

	private static final PrintableLog logger = PrintableLog.of(ClusterSlots.class);

	private static final Duration MIN_PATIENCE = Duration.ofMillis(50);

	private final RedisKeys keys;

	private final boolean cluster;

	/**
	 * Create the slots.
	 * @param cluster false behind a proxy. Its hash function is not known, so each lock
	 * counts as a slot
	 */
	ClusterSlots(RedisKeys keys, boolean cluster) {
		this.cluster = cluster;
		this.keys = keys;
	}

	/**
	 * Send a request about the locks of each slot.
	 * @param requests the locks
	 * @param send asks about the locks of one slot
	 * @param withoutReply makes the reply for the locks of a slot that has failed or has
	 * not replied in time
	 * @return the replies, in order, or the failure of one slot if all have failed
	 */
	<T> CompletionStage<List<T>> ask(List<LeaseRequest> requests,
			Function<List<LeaseRequest>, CompletionStage<List<T>>> send, Function<LockStoreException, T> withoutReply) {
		List<List<LeaseRequest>> slots = List
			.copyOf(requests.stream().collect(Collectors.groupingBy(this::slot)).values());
		if (slots.size() == 1) {
			return send.apply(requests);
		}
		long patience = patience(requests);
		List<CompletableFuture<List<T>>> replies = slots.stream()
			.map((inSlot) -> LockTimer.SHARED.limit(send.apply(inSlot).toCompletableFuture().copy(), patience))
			.toList();
		return Futures.allOf(replies.stream()).handle((_, failure) -> {
			if (failure != null && replies.stream().allMatch(CompletableFuture::isCompletedExceptionally)) {
				throw translate(failure);
			}
			Map<LeaseRequest, T> byRequest = new HashMap<>();
			for (int slot = 0; slot < slots.size(); slot++) {
				List<LeaseRequest> inSlot = slots.get(slot);
				List<T> reply = FutureWaits.join(replies.get(slot)
					.exceptionally((reason) -> withoutReply(inSlot, translate(reason), withoutReply)));
				for (int i = 0; i < inSlot.size(); i++) {
					byRequest.put(inSlot.get(i), reply.get(i));
				}
			}
			return requests.stream().map(byRequest::get).toList();
		});
	}

	private static <T> List<T> withoutReply(List<LeaseRequest> inSlot, LockStoreException reason,
			Function<LockStoreException, T> withoutReply) {
		logger.debug("No reply about %d locks of one slot".formatted(inSlot.size()), reason);
		return Collections.nCopies(inSlot.size(), withoutReply.apply(reason));
	}

	private Object slot(LeaseRequest request) {
		return this.cluster ? SlotHash.getSlot(this.keys.lock(request.key())) : request.key();
	}

	/**
	 * Return how long to wait for all slots: a sixth of the shortest time to live. A
	 * longer wait for one slot could make the replies of the others useless, as their
	 * leases run out.
	 */
	private static long patience(List<LeaseRequest> requests) {
		long shortest = requests.stream().mapToLong((request) -> request.ttl().toNanos()).min().orElse(0);
		return Math.max(MIN_PATIENCE.toNanos(), shortest / 6);
	}

	private static LockStoreException translate(Throwable failure) {
		Throwable cause = Futures.unwrap(failure);
		return (cause instanceof TimeoutException)
				? new LockStoreUnavailableException(
						"A node of the Cluster has not replied in time, which is a sixth of the 'ttl'", cause)
				: RedisErrors.translate(cause);
	}

}
