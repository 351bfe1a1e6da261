package io.distributedlock;

/**
 * What a {@link DistributedLock @DistributedLock} method does when the store of the locks
 * cannot be reached or refuses a command, so that it is unknown whether the lock is free.
 * That includes a flood of calls in which too many requests wait for a healthy store. The
 * constants are ordered from strictest to most lenient.
 *
 * @since 0.1.0
 */
public enum OnStoreFailure {

	/**
	 * Throw the {@link LockStoreException}, or let the {@link LockFailureHandler} of the
	 * application decide.
	 */
	THROW,

	/**
	 * Do not run the method: return an empty result, as {@link OnContention#SKIP} does.
	 * Not allowed on a method whose result cannot be empty, such as a primitive.
	 */
	SKIP,

	/**
	 * Run the method <strong>without</strong> its lock, with a warning in the log. Only
	 * for work that may run twice at the same time without harm.
	 */
	PROCEED_UNLOCKED

}
