package io.distributedlock.overload;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;

import org.jspecify.annotations.Nullable;

/**
 * Tells which threads serve web requests, and how requests queue for them.
 * <p>
 * No server says for how long its requests wait, so probes measure that: empty tasks that
 * queue in the pool like requests.
 */
final class ServerThreads {

	/**
	 * The next probe is sent after the age of the oldest one, divided by this number. So
	 * probes get rarer as the delay grows, and only a few are queued at a time.
	 */
	private static final int PROBES_PER_DELAY = 8;

	private final ServerPool pool;

	private final LongSupplier clock;

	/**
	 * When the probes that wait for a thread were sent.
	 */
	private final Deque<Long> probes = new ConcurrentLinkedDeque<>();

	/**
	 * The name of the pool's threads without their number. Null until a probe has run.
	 */
	private volatile @Nullable String prefix;

	private long lastEmptyAt;

	ServerThreads(ServerPool pool, LongSupplier clock) {
		this.pool = pool;
		this.clock = clock;
		this.lastEmptyAt = clock.getAsLong();
		sendProbe(this.lastEmptyAt);
	}

	int size() {
		return this.pool.size();
	}

	boolean includes(Thread thread) {
		String known = this.prefix;
		return known != null && thread.getName().startsWith(known);
	}

	/**
	 * Return how many requests wait for a thread.
	 */
	int queued() {
		return Math.max(this.pool.queued().getAsInt() - this.probes.size(), 0);
	}

	/**
	 * Return for how long a request has been waiting for a thread, at least, and send the
	 * next probe if it is due. Must be called at short intervals, by one thread at a
	 * time.
	 */
	long measureDelay() {
		long now = this.clock.getAsLong();
		if (queued() == 0) {
			this.lastEmptyAt = now;
			return 0;
		}
		Long oldest = this.probes.peekFirst();
		Long latest = this.probes.peekLast();
		long age = (oldest != null) ? now - oldest : 0;
		if (latest == null || now - latest >= age / PROBES_PER_DELAY) {
			sendProbe(now);
		}
		return Math.min(age, now - this.lastEmptyAt);
	}

	/**
	 * Return whether more requests may wait than are {@link #queued}.
	 */
	boolean hidesRequests() {
		return queued() + size() >= this.pool.countable();
	}

	private void sendProbe(long now) {
		this.probes.add(now);
		try {
			this.pool.executor().execute(() -> {
				if (this.prefix == null) {
					String name = Thread.currentThread().getName().replaceFirst("\\d+$", "");
					this.prefix = name.isEmpty() ? null : name;
				}
				this.probes.remove(now);
			});
		}
		catch (RejectedExecutionException _) {
			// Do without this probe: the server is stopping, or its queue is bounded,
			// which also bounds the delay
			this.probes.remove(now);
		}
	}

}
