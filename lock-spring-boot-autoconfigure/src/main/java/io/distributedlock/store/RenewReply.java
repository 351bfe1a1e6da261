package io.distributedlock.store;

import java.util.List;

import io.distributedlock.InternalApi;

/**
 * The reply to a request to renew a lease.
 *
 * @since 0.1.0
 */
public enum RenewReply {

	/**
	 * The owner holds the lock, with at least the requested time to live.
	 */
	RENEWED,

	/**
	 * The owner no longer holds the lock.
	 */
	LOST,

	/**
	 * The store does not know whether the owner holds the lock.
	 */
	UNKNOWN;

	/**
	 * Combine the replies for the keys of one lock.
	 * @param replies the replies
	 * @return the worst of them
	 * @hidden
	 */
	@InternalApi
	public static RenewReply ofAll(List<RenewReply> replies) {
		if (replies.contains(LOST)) {
			return LOST;
		}
		return replies.contains(UNKNOWN) ? UNKNOWN : RENEWED;
	}

}
