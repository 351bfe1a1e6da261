package io.distributedlock.chaos;

import io.distributedlock.store.LockStore;

/**
 * The time in which a caller believed to hold a lock.
 *
 * @param id the unique identifier of the hold: the name of the client, a hyphen and a
 * number
 * @param key the key
 * @param token the fencing token
 * @param asked when the attempt to acquire the lock began
 * @param belief the time in which the caller certainly believed to hold the lock: from
 * the first to the last moment before a successful check of the lease
 * @param permits how many callers may hold the lock at a time
 */
record Hold(String id, String key, long token, long asked, Interval belief, int permits) {

	/**
	 * Create an exclusive hold.
	 */
	Hold(String id, String key, long token, long asked, Interval belief) {
		this(id, key, token, asked, belief, 1);
	}

	boolean reads() {
		return this.permits == Integer.MAX_VALUE;
	}

	boolean shared() {
		return this.permits > 1;
	}

	/**
	 * Return this hold, prolonged to the end of a later record of it.
	 */
	Hold until(Hold later) {
		return new Hold(this.id, this.key, this.token, this.asked,
				new Interval(this.belief.from(), later.belief().to()), this.permits);
	}

	/**
	 * Return whether the JVM of an earlier holder may have passed the lock on to this
	 * holder without asking the server.
	 */
	boolean isPassedOnFrom(Hold before) {
		long tokens = this.token - before.token;
		return client().equals(before.client()) && tokens > 0 && tokens < LockStore.TOKENS_PER_GRANT;
	}

	private String client() {
		return this.id.substring(0, Math.max(0, this.id.lastIndexOf('-')));
	}

	@Override
	public String toString() {
		return "%s of %s with token %d from %d for %s".formatted(this.id, this.key, this.token, this.belief.from(),
				this.belief.length());
	}

}
