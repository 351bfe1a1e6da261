package io.distributedlock.simulation;

/**
 * What can go wrong. All faults but the last two strike one {@link Instance}.
 */
enum Fault {

	/**
	 * Requests reach the store only when the fault is over.
	 */
	STALLED_REQUESTS,

	/**
	 * Requests take effect, but their replies arrive only when the fault is over.
	 */
	STALLED_REPLIES,

	/**
	 * There is no connection: requests fail at once, and the store's messages are lost.
	 */
	REFUSED_REQUESTS,

	/**
	 * Requests take effect, but fail.
	 */
	LOST_REPLIES,

	/**
	 * The messages about a waiter's turn and about a forced release are lost.
	 */
	LOST_HINTS,

	/**
	 * The instance runs no code, as in a long garbage collection.
	 */
	PAUSE,

	/**
	 * The instance never runs again, and the store is not told.
	 */
	KILL,

	/**
	 * The store forgets all holders and waiters, and tells nobody.
	 */
	LOST_KEYS,

	/**
	 * An operator releases a lock by force.
	 */
	FORCED_RELEASE

}
