package io.distributedlock.recipes.advice;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;

import org.springframework.resilience.annotation.Retryable;

/**
 * The example of a lock among other annotations.
 */
class Orders {

	private final Carrier carrier;

	Orders(Carrier carrier) {
		this.carrier = carrier;
	}

	// needs @EnableResilientMethods
	@Retryable(includes = { LockNotAcquiredException.class, LockStoreUnavailableException.class },
			excludes = DuplicateCallException.class) // each attempt takes the lock anew
	@DistributedLock(name = "order", key = "#id")
	void ship(long id) {
		this.carrier.book(id);
	}

	interface Carrier {

		void book(long id);

	}

}
