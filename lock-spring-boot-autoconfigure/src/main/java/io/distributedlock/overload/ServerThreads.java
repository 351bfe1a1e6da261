package io.distributedlock.overload;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;

import org.jspecify.annotations.Nullable;

/**
 * Tells which threads serve web requests, and whether requests have to wait for one.
 * <p>
 * Both answers come from a trial: an empty task that queues in the pool like a request.
 * The number of busy threads would not do, because a full pool that turns over quickly
 * delays no request. At most one trial is queued at a time.
 */
final class ServerThreads {

	/**
	 * The server is backed up if a request waits this long for a thread.
	 */
	private static final long MAX_DELAY = Duration.ofMillis(500).toNanos();

	private final ServerPool pool;

	private final LongSupplier clock;

	/**
	 * The name of the pool's threads without their number. Null until a trial has run,
	 * and for virtual threads.
	 */
	private volatile @Nullable String prefix;

	private volatile boolean queued;

	private volatile long queuedAt;

	/**
	 * Until when the last trial shows that the server is backed up.
	 */
	private volatile long backedUpUntil;

	ServerThreads(ServerPool pool, LongSupplier clock) {
		this.pool = pool;
		this.clock = clock;
		this.backedUpUntil = clock.getAsLong();
		beginTrial();
	}

	int size() {
		return this.pool.size();
	}

	boolean includes(Thread thread) {
		String known = this.prefix;
		return known != null && thread.getName().startsWith(known);
	}

	/**
	 * Return whether requests wait long for a thread, and begin the next trial. Must be
	 * called at short intervals, by one thread at a time.
	 */
	boolean isBackedUp() {
		if (!this.queued) {
			beginTrial();
		}
		long now = this.clock.getAsLong();
		return (this.queued && now - this.queuedAt >= MAX_DELAY) || this.backedUpUntil - now > 0;
	}

	private void beginTrial() {
		this.queuedAt = this.clock.getAsLong();
		this.queued = true;
		try {
			this.pool.executor().execute(this::runTrial);
		}
		catch (RejectedExecutionException ex) {
			endTrial(true);
		}
	}

	private void runTrial() {
		Thread thread = Thread.currentThread();
		// Thread.isVirtual() needs Java 21
		if (this.prefix == null && !thread.getClass().getName().endsWith("VirtualThread")) {
			String name = thread.getName().replaceFirst("\\d+$", "");
			this.prefix = name.isEmpty() ? null : name;
		}
		endTrial(this.clock.getAsLong() - this.queuedAt >= MAX_DELAY);
	}

	private void endTrial(boolean late) {
		this.backedUpUntil = this.clock.getAsLong() + (late ? MAX_DELAY : 0);
		this.queued = false;
	}

}
