package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;

import io.distributedlock.InternalApi;
import io.distributedlock.LockStoreException;
import org.jspecify.annotations.Nullable;

/**
 * The holders and waiters of this instance at one moment.
 *
 * @param holds the holders, the longest hold first
 * @param holding the number of all holders, which may be higher
 * @param waits the waiters, the longest wait first
 * @param waiting the number of all waiters, which may be higher
 * @param outage the first failure of the current outage of the store, or null if there is
 * none
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record LockActivity(List<Hold> holds, int holding, List<Wait> waits, int waiting,
		@Nullable LockStoreException outage) {

	static final LockActivity NONE = new LockActivity(List.of(), 0, List.of(), 0, null);

	/**
	 * A lock that is held.
	 *
	 * @param key the key
	 * @param name the name of the lock
	 * @param thread the name of the thread that owns it, or null if there is none
	 * @param held for how long it has been held
	 * @param remainingValidity for how long the holder may still trust it
	 * @param fencingToken the fencing token
	 * @param renewals how often it was renewed
	 */
	public record Hold(String key, String name, @Nullable String thread, Duration held, Duration remainingValidity,
			long fencingToken, int renewals) {

	}

	/**
	 * A waiter.
	 *
	 * @param key the key
	 * @param name the name of the lock
	 * @param thread the name of the thread that waits, or null if the caller does not
	 * block
	 * @param waited for how long it has waited
	 * @param remaining how much of its wait time is left
	 */
	public record Wait(String key, String name, @Nullable String thread, Duration waited, Duration remaining) {

	}

}
