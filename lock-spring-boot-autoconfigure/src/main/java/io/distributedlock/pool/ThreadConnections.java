package io.distributedlock.pool;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Knows the database connections of the current thread.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface ThreadConnections {

	/**
	 * Return the database connection of the current thread.
	 * @return the connection, or null if it has none of a known pool
	 */
	@Nullable HeldConnection heldConnection();

	/**
	 * Return the pool from which the current thread will take a connection as soon as it
	 * has its locks.
	 * @return the pool, or null if that is not certain
	 */
	@Nullable ConnectionPool neededPool();

}
