package io.distributedlock.redis.replica;

import java.util.function.LongPredicate;

import io.distributedlock.redis.replica.KnownReplicas.Server;

/**
 * The {@link KnownReplicas} of a watched primary, for tests in other packages.
 */
public final class WatchedReplicas {

	private final KnownReplicas replicas;

	public WatchedReplicas(boolean starting, LongPredicate mayBePromoted) {
		this.replicas = new KnownReplicas(Server.WATCHED, starting, mayBePromoted);
	}

	public void update(String info, long now) {
		this.replicas.update(info, now);
	}

	/**
	 * Return whether a lock is confirmed if so many replicas have it.
	 */
	public boolean suffice(int found, long now) {
		int needed = this.replicas.count(now);
		return this.replicas.accepted(found) >= needed;
	}

}
