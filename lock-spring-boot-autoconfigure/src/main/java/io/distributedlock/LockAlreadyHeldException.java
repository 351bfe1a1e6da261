package io.distributedlock;

/**
 * The caller already holds the lock, and would wait for itself: the lock is not
 * reentrant, or the caller shares it with others and now wants it alone.
 *
 * @since 0.1.0
 * @see DistributedLock#reentrant()
 */
public class LockAlreadyHeldException extends LockException {

	private final String key;

	private final boolean shared;

	/**
	 * Create the exception.
	 * @param key the key of the lock
	 */
	public LockAlreadyHeldException(String key) {
		super("Lock '%s' was not acquired: this thread already holds it, and it is not reentrant. ".formatted(key)
				+ "End the outer section first, and read its data again under the new "
				+ "lock. If the inner code may run in the middle of the outer, allow the lock to be reentrant in both "
				+ "places.", null);
		this.key = key;
		this.shared = false;
	}

	private LockAlreadyHeldException(String key, String message) {
		super(message, null);
		this.key = key;
		this.shared = true;
	}

	/**
	 * Create the exception for a caller that shares a lock, and wants it again with fewer
	 * other holders or alone.
	 * @param key the key of the lock
	 * @return the exception
	 */
	public static LockAlreadyHeldException shared(String key) {
		return new LockAlreadyHeldException(key, ("Lock '%s' was not acquired: this caller already shares it with "
				+ "others, and would now have to wait until they have left. Two such callers would wait for each other "
				+ "forever. Make the outer section exclusive. Or release the shared lock first (a transaction keeps it "
				+ "until its end), and read the data again under the new lock.")
			.formatted(key));
	}

	/**
	 * Return whether the caller shares the lock with others, and wants it alone.
	 */
	boolean isShared() {
		return this.shared;
	}

	/**
	 * Return the key of the lock.
	 * @return the key
	 */
	public String getKey() {
		return this.key;
	}

}
