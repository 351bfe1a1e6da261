package io.distributedlock.recipes.brokers;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;

final class Redelivery {

	private Redelivery() {
	}

	static boolean isNeeded(Throwable ex) {
		return ex != null && !(ex instanceof DuplicateCallException) && (ex instanceof LockNotAcquiredException
				|| ex instanceof LockStoreUnavailableException || isNeeded(ex.getCause()));
	}

}
