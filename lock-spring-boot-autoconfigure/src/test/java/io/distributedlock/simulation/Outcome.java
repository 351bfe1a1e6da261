package io.distributedlock.simulation;

import java.util.concurrent.CancellationException;

import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import org.jspecify.annotations.Nullable;

/**
 * How the wait of a {@link Call} may end. Any other failure ends the simulation.
 */
enum Outcome {

	ACQUIRED, BUSY, UNAVAILABLE, CANCELLED,

	/**
	 * One of several locks was lost before the call had all of them. Only one run in
	 * thousands has this outcome, so the plain build does not demand it.
	 */
	LOST_BEFORE_USE;

	static Outcome of(@Nullable Throwable failure) {
		if (failure == null) {
			return ACQUIRED;
		}
		Throwable cause = Futures.unwrap(failure);
		if (cause instanceof LockNotAcquiredException) {
			return BUSY;
		}
		if (cause instanceof LockStoreUnavailableException) {
			return UNAVAILABLE;
		}
		if (cause instanceof CancellationException) {
			return CANCELLED;
		}
		if (cause instanceof LockLostException) {
			return LOST_BEFORE_USE;
		}
		throw new AssertionError("A call has failed with " + cause, cause);
	}

}
