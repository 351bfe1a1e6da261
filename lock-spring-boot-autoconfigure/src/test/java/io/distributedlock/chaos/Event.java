package io.distributedlock.chaos;

/**
 * A step in the life of an order that is paid once, or of a lock token.
 *
 * @param kind what has happened
 * @param subject the order, or the {@linkplain LockTokenChecker#subject name} of the lock
 * token
 * @param time from the begin of the call to the step
 */
record Event(Kind kind, String subject, Interval time) {

	/**
	 * The kinds of steps.
	 */
	enum Kind {

		/**
		 * A method with {@code onceFor} has begun, and still had its lock.
		 */
		RAN,

		/**
		 * The method is about to return normally, so it may leave a mark.
		 */
		SUCCEEDED,

		/**
		 * That success has certainly left a mark: its lease was not lost, and the mark
		 * was not given up after a whole time to live. The time is that of the success.
		 */
		MARKED,

		/**
		 * A call was refused as a duplicate.
		 */
		DUPLICATE,

		/**
		 * A lease has become a lock token.
		 */
		MADE,

		/**
		 * A lock token was extended.
		 */
		EXTENDED,

		/**
		 * A call has asked for the expiry of a lock token, in order to use it.
		 */
		OPENED,

		/**
		 * A call has found a lock token invalid.
		 */
		INVALID,

		/**
		 * The release of a lock token is about to begin.
		 */
		RELEASING,

		/**
		 * The store has confirmed the release of a lock token.
		 */
		RELEASED

	}

}
