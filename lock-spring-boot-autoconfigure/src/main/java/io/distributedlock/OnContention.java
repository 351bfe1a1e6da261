package io.distributedlock;

/**
 * What a {@link DistributedLock @DistributedLock} method does when another caller still
 * holds the lock after the wait time.
 *
 * @since 0.1.0
 */
public enum OnContention {

	/**
	 * Throw a {@link LockNotAcquiredException}, or let the {@link LockFailureHandler} of
	 * the application decide.
	 */
	THROW,

	/**
	 * Do not run the method: return null, or an empty {@code Optional} or publisher, or a
	 * completed future of such a value. Not allowed on a method whose result cannot be
	 * empty, such as a primitive. Do not use it on a message listener, whose container
	 * would acknowledge the skipped message.
	 */
	SKIP,

	/**
	 * Call the {@link DistributedLock#fallback() fallback} method instead, without a
	 * lock, and return its result.
	 */
	FALLBACK

}
