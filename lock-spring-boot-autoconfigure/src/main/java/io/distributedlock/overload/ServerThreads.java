package io.distributedlock.overload;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

import org.jspecify.annotations.Nullable;

/**
 * Tells which threads serve web requests, and how requests queue for them.
 * <p>
 * No server says for how long its requests wait, so trials measure that: empty tasks that
 * queue in the pool like requests. The longer the delay, the rarer they are, so only a
 * few are queued at a time.
 */
final class ServerThreads {

	private final ServerPool pool;

	private final LongSupplier clock;

	private final Deque<Trial> trials = new ConcurrentLinkedDeque<>();

	private final AtomicInteger queuedTrials = new AtomicInteger();

	/**
	 * The name of the pool's threads without their number. Null until a trial has run.
	 */
	private volatile @Nullable String prefix;

	private long lastEmptyAt;

	ServerThreads(ServerPool pool, LongSupplier clock) {
		this.pool = pool;
		this.clock = clock;
		this.lastEmptyAt = clock.getAsLong();
		beginTrial(this.lastEmptyAt);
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
		return Math.max(this.pool.queued().getAsInt() - this.queuedTrials.get(), 0);
	}

	/**
	 * Return for how long a request has been waiting for a thread, at least, and begin
	 * the next trial if it is due. Must be called at short intervals, by one thread at a
	 * time.
	 */
	long measureDelay() {
		long now = this.clock.getAsLong();
		this.trials.forEach((trial) -> trial.resume(now));
		if (queued() == 0) {
			this.lastEmptyAt = now;
			return 0;
		}
		Trial oldest = this.trials.peekFirst();
		Trial latest = this.trials.peekLast();
		long age = (oldest != null) ? now - oldest.queuedAt : 0;
		if (latest == null || now - latest.queuedAt >= age / 8) {
			beginTrial(now);
		}
		return Math.min(age, now - this.lastEmptyAt);
	}

	/**
	 * Return whether more requests may wait than are {@link #queued}.
	 */
	boolean hidesRequests() {
		return queued() + size() >= this.pool.countable();
	}

	private void beginTrial(long now) {
		Trial trial = new Trial(now);
		this.trials.add(trial);
		submit(trial);
	}

	private void submit(Trial trial) {
		this.queuedTrials.incrementAndGet();
		try {
			this.pool.executor().execute(trial);
		}
		catch (RejectedExecutionException ex) {
			// The server stops, or limits its queue and so the delay
			this.queuedTrials.decrementAndGet();
			this.trials.remove(trial);
		}
	}

	private final class Trial implements Runnable {

		private long queuedAt;

		private int passes;

		private volatile @Nullable Long pausedAt;

		private Trial(long queuedAt) {
			this.queuedAt = queuedAt;
		}

		@Override
		public void run() {
			ServerThreads threads = ServerThreads.this;
			if (threads.prefix == null) {
				String name = Thread.currentThread().getName().replaceFirst("\\d+$", "");
				threads.prefix = name.isEmpty() ? null : name;
			}
			threads.queuedTrials.decrementAndGet();
			this.passes++;
			if (this.passes < threads.pool.passes()) {
				this.pausedAt = threads.clock.getAsLong();
			}
			else {
				threads.trials.remove(this);
			}
		}

		/**
		 * Queue up for the next pass. Had the trial done so at once, it would have
		 * overtaken the requests whose connections were opened just before it.
		 */
		void resume(long now) {
			Long since = this.pausedAt;
			if (since != null) {
				this.pausedAt = null;
				this.queuedAt += now - since;
				submit(this);
			}
		}

	}

}
