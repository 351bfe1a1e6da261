package io.distributedlock.recipes.retry;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;

import org.springframework.resilience.annotation.Retryable;

/**
 * The example of a lock among other annotations.
 */
class Orders {

	private final Provider provider;

	private final Receipts receipts;

	Orders(Provider provider, Receipts receipts) {
		this.provider = provider;
		this.receipts = receipts;
	}

	// needs @EnableResilientMethods
	@Retryable(includes = { LockNotAcquiredException.class, LockStoreUnavailableException.class },
			excludes = DuplicateCallException.class) // each attempt takes the lock anew
	@DistributedLock(name = "order", key = "#id")
	void pay(long id) {
		String idempotencyKey = "order-" + id;
		this.receipts.save(id, this.provider.charge(id, idempotencyKey));
	}

	interface Provider {

		String charge(long id, String idempotencyKey);

	}

	interface Receipts {

		void save(long id, String receipt);

	}

}
