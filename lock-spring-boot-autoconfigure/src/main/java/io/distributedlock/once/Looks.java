package io.distributedlock.once;

import java.util.Map;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.internal.FutureWaits;

/**
 * The two looks of one call for its marks. The defaults serve other
 * {@link LockOperations} than ours, with which a call looks only once.
 */
interface Looks {

	/**
	 * Look for the marks without holding their locks.
	 * @return a stage that fails only with a {@link DuplicateCallException}
	 */
	default CompletableFuture<Void> beforeLock() {
		return CompletableFuture.completedFuture(null);
	}

	/**
	 * Look for the marks under their locks. This can fail although the locks were just
	 * granted: in a Cluster, a mark may be on another server.
	 * @param leases all leases of the call, by their keys
	 * @return a stage that fails with a {@link DuplicateCallException}, or with the
	 * failure of the store
	 */
	CompletableFuture<Void> underLock(Map<String, LockLease> leases);

	/**
	 * Look {@link #underLock under the locks}, and block until the outcome is known. An
	 * interrupt ends the retries, but not the request that is under way.
	 */
	default void underLockOnThread(Map<String, LockLease> leases) {
		FutureWaits.joinStep(underLock(leases));
	}

	/**
	 * End the retries of {@link #underLock}.
	 */
	default void cancel() {
	}

}
