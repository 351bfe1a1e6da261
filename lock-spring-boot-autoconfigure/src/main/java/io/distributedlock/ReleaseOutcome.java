package io.distributedlock;

/**
 * How the release of a {@link LockLease} ended.
 *
 * @since 0.1.0
 */
public enum ReleaseOutcome {

	/**
	 * The store has released the lock, or the lease was passed on to another thread.
	 */
	RELEASED,

	/**
	 * The lock is still held: by an outer entry of the same thread, by a subscription
	 * around or inside this one, or by the transaction in which it was released, until
	 * the transaction has completed.
	 */
	STILL_HELD,

	/**
	 * The store keeps the lock without a holder, until its {@link LockSpec#minHold()
	 * minHold} and that of {@link LockLease#keepFor} are over. It also does so for a
	 * moment after a commit has lost its connection.
	 */
	KEPT,

	/**
	 * The lease had already ended. Other callers may have held the lock since.
	 */
	LOST,

	/**
	 * The store has not confirmed the release yet. The release is repeated in the
	 * background until the store replies.
	 */
	UNCONFIRMED

}
