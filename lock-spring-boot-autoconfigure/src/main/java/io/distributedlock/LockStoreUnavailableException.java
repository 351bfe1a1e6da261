package io.distributedlock;

import org.jspecify.annotations.Nullable;

/**
 * The store gave no usable reply in time: it is down, unreachable, overloaded or failing
 * over. It is unknown whether the lock is free. A later attempt may succeed.
 *
 * @since 0.1.0
 */
public class LockStoreUnavailableException extends LockStoreException {

	/**
	 * Create the exception.
	 * @param message what was tried and what to do
	 * @param cause the error of the store, or null
	 */
	public LockStoreUnavailableException(String message, @Nullable Throwable cause) {
		super(message, cause);
	}

}
