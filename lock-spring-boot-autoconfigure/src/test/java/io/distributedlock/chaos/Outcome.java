package io.distributedlock.chaos;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

import io.distributedlock.LockLease;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import org.jspecify.annotations.Nullable;

/**
 * The outcome of an attempt.
 *
 * @param name the outcome in one word
 * @param lease the lease, if there is one
 */
record Outcome(String name, @Nullable LockLease lease) {

	static Outcome of(Optional<LockLease> acquired) {
		return acquired.map((lease) -> new Outcome("acquired", lease)).orElse(new Outcome("busy", null));
	}

	static Outcome of(LockStoreException failure) {
		return new Outcome((failure instanceof LockStoreUnavailableException) ? "unavailable" : "refused", null);
	}

	static Outcome await(Future<Optional<LockLease>> attempt, Duration patience) throws Exception {
		try {
			return of(attempt.get(patience.toMillis(), TimeUnit.MILLISECONDS));
		}
		catch (ExecutionException ex) {
			if (ex.getCause() instanceof LockStoreException failure) {
				return of(failure);
			}
			throw ex;
		}
	}

	static Outcome awaitOrCancel(Future<Optional<LockLease>> attempt, Duration patience) throws Exception {
		try {
			return await(attempt, patience);
		}
		catch (TimeoutException ex) {
			// The attempt may have succeeded or failed since
			return attempt.cancel(true) ? new Outcome("cancelled", null) : await(attempt, Duration.ZERO);
		}
	}

}
