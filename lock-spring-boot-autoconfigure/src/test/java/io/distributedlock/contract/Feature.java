package io.distributedlock.contract;

import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;

/**
 * What a {@link LockStore} may have beyond its four required methods. The contracts skip
 * the tests of a feature that a store does not have.
 */
public enum Feature {

	/**
	 * The store queues waiters, and sends messages about turns and forced releases.
	 */
	QUEUE,

	/**
	 * {@link LockStore#keep} shortens the time to live.
	 */
	KEEP,

	/**
	 * {@link LockStore#scan(String, int)} finds the locks.
	 */
	SCAN,

	/**
	 * The store has {@link LockStore#jobRecords()}.
	 */
	JOB_RECORDS,

	/**
	 * The store lets readers hold a lock together, as {@link LeaseRequest#permits()}
	 * asks.
	 */
	SHARED_LOCKS,

	/**
	 * The store knows {@link LockState#heldFor()}.
	 */
	HOLD_TIMES

}
