package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;

import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests of calls with a lock token, and blocks until the reply or until the
 * {@link Retries#timeout timeout} of the call.
 * <p>
 * Failures are counted, because an instance may use the store for nothing else. They do
 * not begin an outage in {@link StoreHealth}, which would end other callers' waits early.
 */
final class TokenRequests {

	private final LockStore store;

	private final ListenerNotifier listeners;

	TokenRequests(LockStore store, ListenerNotifier listeners) {
		this.store = store;
		this.listeners = listeners;
	}

	LockState inspect(String key, Retries retries) {
		return await(this.store.inspect(key), retries);
	}

	/**
	 * Renew leases. If the result is unknown, try once more: a node of a quorum that has
	 * missed the use key gets it with the first renewal, and counts in the second.
	 * @param ignored how many of the first replies do not matter
	 */
	boolean renew(List<LeaseRequest> requests, int ignored, Retries retries) {
		for (int attempt = 0; attempt < 2; attempt++) {
			List<RenewReply> replies = await(this.store.renew(requests), retries);
			RenewReply reply = RenewReply.ofAll(replies.subList(ignored, replies.size()));
			if (reply != RenewReply.UNKNOWN) {
				return reply == RenewReply.RENEWED;
			}
		}
		throw unavailable(retries.key(), "the store cannot tell who holds the lock", null);
	}

	<T> T await(CompletionStage<T> reply, Retries retries) {
		String key = retries.key();
		Duration timeout = retries.timeout();
		return FutureWaits.awaitReply(reply, timeout, (interrupt) -> new LockInterruptedException(key), (cause) -> {
			LockStoreException failure = translate(key, timeout, cause);
			this.listeners.storeFailed(failure);
			return failure;
		});
	}

	private static LockStoreException translate(String key, Duration timeout, Exception failure) {
		if (failure instanceof TimeoutException) {
			return unavailable(key, "the store gave no reply within " + timeout, null);
		}
		Throwable cause = Futures.unwrapAll(failure);
		if (cause instanceof LockStoreUnavailableException) {
			return unavailable(key, Futures.reason(cause), cause);
		}
		return new LockStoreException(
				"The store has refused the lock token of '%s': %s".formatted(key, Futures.reason(cause)), cause);
	}

	static LockStoreUnavailableException unavailable(String key, String reason, @Nullable Throwable cause) {
		return new LockStoreUnavailableException(
				"The lock token of '%s' was not confirmed: %s. Try again later.".formatted(key, Futures.clause(reason)),
				cause);
	}

}
