package io.distributedlock.internal;

import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.InternalApi;

/**
 * The threads that run the dependent stages of asynchronous acquisitions and releases.
 * The threads of the store and the timer must not do that.
 * <p>
 * The pool is not shared with other work: tasks that block for a lock must not keep its
 * holder from continuing. It adds a thread when a task blocks for a lock, and has no
 * threads while it is idle.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class CompletionThreads {

	private static final int MIN_PARALLELISM = 8;

	private static final int MAX_THREADS = 256;

	private static final long KEEP_ALIVE_SECONDS = 10;

	private CompletionThreads() {
	}

	/**
	 * Create a pool. It needs no shutdown.
	 * @return the pool
	 */
	public static Executor create() {
		int parallelism = Math.max(MIN_PARALLELISM, 2 * Runtime.getRuntime().availableProcessors());
		AtomicInteger count = new AtomicInteger();
		return new ForkJoinPool(parallelism, (pool) -> new CompletionThread(pool, count.incrementAndGet()), null, true,
				0, Math.max(MAX_THREADS, parallelism), 1, (pool) -> true, KEEP_ALIVE_SECONDS, TimeUnit.SECONDS);
	}

	private static final class CompletionThread extends ForkJoinWorkerThread {

		private CompletionThread(ForkJoinPool pool, int number) {
			super(pool);
			setName("distributed-lock-completion-" + number);
			// A ForkJoinPool gives its threads the system class loader, which does not
			// find the classes of an executable archive
			setContextClassLoader(CompletionThreads.class.getClassLoader());
		}

	}

}
