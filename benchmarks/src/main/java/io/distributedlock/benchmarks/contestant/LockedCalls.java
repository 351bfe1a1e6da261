package io.distributedlock.benchmarks.contestant;

/**
 * One instance of an application that runs code under a lock. An annotation can do that,
 * but cannot hand out a lock as a {@link LockClient} does.
 */
public interface LockedCalls extends AutoCloseable {

	/**
	 * Run code under a lock.
	 * @param key what to lock
	 * @param body the code
	 * @throws Exception if the lock could not be acquired or released
	 */
	void call(String key, Runnable body) throws Exception;

	/**
	 * Run code under a lock whose key is two values, joined by a hyphen.
	 * @param day the first value
	 * @param room the second value
	 * @param body the code
	 * @throws Exception if the lock could not be acquired or released
	 */
	default void callJoined(String day, String room, Runnable body) throws Exception {
		call(day + "-" + room, body);
	}

	/**
	 * Run code under a lock and, if the contestant can, refuse its duplicates afterwards.
	 * @param key what to lock, never the same twice
	 * @param body the code
	 * @throws Exception if the lock could not be acquired or released
	 */
	default void callOnce(String key, Runnable body) throws Exception {
		call(key, body);
	}

	@Override
	void close();

}
