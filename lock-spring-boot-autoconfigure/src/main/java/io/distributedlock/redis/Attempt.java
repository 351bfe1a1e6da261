package io.distributedlock.redis;

import java.util.List;

import io.distributedlock.redis.internal.Replies;
import io.distributedlock.store.AcquireReply;

/**
 * The reply of {@code acquire.lua}, or of {@code share.lua} for a shared lock.
 *
 * @param outcome whether the lock is granted or busy
 * @param keptMillis how long the lock is now kept for another waiter, or 0
 */
record Attempt(AcquireReply outcome, long keptMillis) {

	/**
	 * Decode a reply.
	 * @param reply a fencing token, {@code [fencing token, kept]}, or for a busy lock
	 * {@code [holder, time to live, last fencing token, time, kept]}
	 * @param queued whether the owner is queued if the lock is busy
	 */
	static Attempt of(Object reply, boolean queued) {
		if (reply instanceof Long token) {
			return new Attempt(new AcquireReply.Granted(token), 0);
		}
		List<?> fields = (List<?>) reply;
		if (fields.size() == 2) {
			return new Attempt(new AcquireReply.Granted((Long) fields.get(0)), (Long) fields.get(1));
		}
		String holder = Replies.text(fields.get(0));
		long ttl = (Long) fields.get(1);
		long lastToken = (Long) fields.get(2);
		long time = (Long) fields.get(3);
		long kept = (Long) fields.get(4);
		return new Attempt(new AcquireReply.Busy(holder, Replies.timeToLive(ttl), queued,
				Replies.heldFor(holder, lastToken, time)), kept);
	}

}
