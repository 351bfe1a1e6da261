package io.distributedlock.redis.redlock;

/**
 * A vote, a lock or a place in the queue that an owner has left on a node, and that must
 * be removed. The removal may be repeated.
 *
 * @param removal removes it now, and returns 1 if the owner held the lock, otherwise 0
 * @param sender sends the removal
 * @param laterRemoval removes it when the node is back. The owner may have ended by then,
 * so this must not put anything on the node
 * @param expiresAt the time at which everything has expired, in terms of
 * {@link System#nanoTime()}
 */
record Leftover(ScriptCall<?, Long> removal, ScriptCall.Sender sender, ScriptCall<?, Long> laterRemoval,
		long expiresAt) {

	boolean isExpired(long now) {
		return this.expiresAt - now <= 0;
	}

}
