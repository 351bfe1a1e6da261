package io.distributedlock.store;

import java.time.Duration;
import java.util.List;

import org.jspecify.annotations.Nullable;

/**
 * The state of a lock in the store.
 *
 * @param key the key of the lock; in a {@link LockPage}, a very long key as the store has
 * it
 * @param holder the owner ID of the holder, or null if the lock is free
 * @param heldFor for how long the holder has had the lock, or null if the lock is free or
 * that is unknown
 * @param remaining how long the lock lasts unless it is renewed or released; zero if it
 * is free
 * @param fencingToken the last of the fencing tokens that came with the latest grant, or
 * 0 if the store remembers none
 * @param waiters the owner IDs of the waiters in the order of their arrival, at most
 * {@link LockStore#MAX_WAITERS}
 * @param waiting the number of all waiters
 * @param others the owner IDs of the other holders of a shared lock, as far as they are
 * known, at most {@link LockStore#MAX_WAITERS}
 * @since 0.1.0
 */
public record LockState(String key, @Nullable String holder, @Nullable Duration heldFor, Duration remaining,
		long fencingToken, List<String> waiters, int waiting, List<String> others) {

	/**
	 * Create the state of a lock with at most one known holder.
	 * @param key the key of the lock
	 * @param holder the owner ID of the holder, or null if the lock is free
	 * @param heldFor for how long the holder has had the lock, or null
	 * @param remaining how long the lock lasts
	 * @param fencingToken the last fencing token, or 0
	 * @param waiters the owner IDs of the first waiters
	 * @param waiting the number of all waiters
	 */
	public LockState(String key, @Nullable String holder, @Nullable Duration heldFor, Duration remaining,
			long fencingToken, List<String> waiters, int waiting) {
		this(key, holder, heldFor, remaining, fencingToken, waiters, waiting, List.of());
	}

	/**
	 * Create the state of a lock without known waiters.
	 * @param key the key of the lock
	 * @param holder the owner ID of the holder, or null if the lock is free
	 * @param remaining how long the lock lasts
	 * @param fencingToken the last fencing token, or 0
	 */
	public LockState(String key, @Nullable String holder, Duration remaining, long fencingToken) {
		this(key, holder, null, remaining, fencingToken, List.of(), 0);
	}

}
