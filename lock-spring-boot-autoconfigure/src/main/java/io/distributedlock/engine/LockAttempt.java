package io.distributedlock.engine;

import io.distributedlock.InternalApi;
import io.distributedlock.LockHolder;
import org.jspecify.annotations.Nullable;

/**
 * An attempt to acquire a lock. Each is equal only to itself.
 *
 * @since 0.1.0
 */
public interface LockAttempt {

	/**
	 * Return the key of the lock.
	 * @return the key
	 */
	String key();

	/**
	 * Return the name of the lock.
	 * @return the name
	 */
	String name();

	/**
	 * Return whether another caller held the lock.
	 * @return whether there was contention so far
	 */
	boolean isContended();

	/**
	 * Return the holder of the lock, if it is known when the attempt has ended.
	 * @return the holder as {@code application@host/pid}, or null if it is unknown or
	 * another program
	 */
	@Nullable String holder();

	/**
	 * Return the {@link #holder()} as a value.
	 * @return the holder, or null
	 * @hidden
	 */
	@InternalApi
	default @Nullable LockHolder describeHolder() {
		return null;
	}

}
