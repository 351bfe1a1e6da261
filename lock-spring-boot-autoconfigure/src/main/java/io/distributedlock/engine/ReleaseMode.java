package io.distributedlock.engine;

import io.distributedlock.InternalApi;

/**
 * Whether a release waits for the store.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public enum ReleaseMode {

	/**
	 * Wait until the store has confirmed the release. When the release returns, the lock
	 * is free for the next caller, unless it is kept for its {@code minHold}.
	 */
	SYNC,

	/**
	 * Send the release and return at once. Another instance may still find the lock busy
	 * right afterwards, and a loss that only the release reveals is logged, but not
	 * reported to listeners or meters.
	 */
	ASYNC

}
