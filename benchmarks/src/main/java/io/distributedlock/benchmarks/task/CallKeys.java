package io.distributedlock.benchmarks.task;

/**
 * The keys that the threads of a {@link CallLoop} lock.
 */
public enum CallKeys {

	/**
	 * Each thread picks among a thousand keys of its own.
	 */
	OWN,

	/**
	 * The same, joined to a date such as {@code 2027-01-05}. The date contains the
	 * separator, so the key has a former spelling.
	 */
	OWN_JOINED,

	/**
	 * All threads lock {@code 20270105-7}, which has no former spelling.
	 */
	ONE,

	/**
	 * All threads lock {@code 2027-01-05-7}, which has one.
	 */
	ONE_JOINED

}
