package io.distributedlock.watch;

import io.distributedlock.InternalApi;

/**
 * What keeps a caller from its lock.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public enum Obstacle {

	/**
	 * Another caller holds the lock, or is ahead in its queue.
	 */
	BUSY_LOCK,

	/**
	 * The store gives no usable reply.
	 */
	OUTAGE

}
