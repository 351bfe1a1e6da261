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
	 * separator that joins the two values.
	 */
	OWN_JOINED,

	/**
	 * Each call has a new key, and the method refuses duplicates with {@code onceFor}.
	 */
	ONCE

}
