package io.distributedlock;

/**
 * A {@link LockToken} does not hold the lock: it has expired, was released, revoked or
 * altered, or belongs to another lock. The call had no effect, and another attempt with
 * this token will fail, too.
 *
 * @since 0.1.0
 */
public class InvalidLockTokenException extends LockException {

	/**
	 * Create the exception.
	 * @param message what happened and what to do
	 */
	public InvalidLockTokenException(String message) {
		super(message, null);
	}

}
