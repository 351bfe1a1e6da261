package io.distributedlock.store;

import java.time.Duration;

import io.distributedlock.LockStoreException;
import org.jspecify.annotations.Nullable;

/**
 * The reply to a request for a lock.
 *
 * @since 0.1.0
 */
public sealed interface AcquireReply {

	/**
	 * The owner holds the lock.
	 *
	 * @param fencingToken the first of {@link LockStore#TOKENS_PER_GRANT} tokens that are
	 * all higher than those of every earlier grant of the key
	 */
	record Granted(long fencingToken) implements AcquireReply {

	}

	/**
	 * Another owner holds the lock.
	 *
	 * @param holder the owner ID of the holder
	 * @param remaining how long the lock lasts unless it is renewed or released. If the
	 * owner wants one of several permits, it may be the time until the first of all
	 * leases ends
	 * @param queued whether the owner is in the queue and will be told when to ask again.
	 * Otherwise it should ask often
	 * @param heldFor for how long the holder has had the lock, or null if that is unknown
	 */
	record Busy(String holder, Duration remaining, boolean queued, @Nullable Duration heldFor) implements AcquireReply {

		/**
		 * Create a reply of a store that does not know for how long the lock has been
		 * held.
		 * @param holder the owner ID of the holder
		 * @param remaining how long the lock lasts unless it is renewed or released
		 * @param queued whether the owner will be told of its turn
		 */
		public Busy(String holder, Duration remaining, boolean queued) {
			this(holder, remaining, queued, null);
		}

	}

	/**
	 * One of several requests failed. A single {@link LockStore#acquire} returns a failed
	 * stage instead.
	 *
	 * @param failure the failure
	 */
	record Failed(LockStoreException failure) implements AcquireReply {

	}

}
