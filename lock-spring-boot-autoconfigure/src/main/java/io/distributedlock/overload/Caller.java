package io.distributedlock.overload;

/**
 * A thread of the web server that waits for a lock. Equal objects stand for the same
 * wait.
 */
interface Caller {

	String key();

	/**
	 * Return when the wait began, by the monotonic clock.
	 */
	long startedAt();

	/**
	 * Return the whole wait time in nanoseconds.
	 */
	long waitTime();

	/**
	 * End the wait, unless the lock may be free and the reply of the store is still due.
	 * @param urgent whether, during an outage, the caller may not even wait for a reply
	 * @return whether this call has ended the wait
	 */
	boolean refuse(boolean urgent);

}
