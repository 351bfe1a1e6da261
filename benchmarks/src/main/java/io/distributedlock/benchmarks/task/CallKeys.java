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
	 * Each call has a new key, and the method refuses duplicates with {@code onceFor}.
	 */
	ONCE

}
