package io.distributedlock.cache;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.engine.PendingWrites;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Warnings;
import io.netty.util.concurrent.FastThreadLocalThread;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.Schedulers;

import org.springframework.core.NestedExceptionUtils;
import org.springframework.util.ClassUtils;

/**
 * The cache writes that Redis has not confirmed yet.
 * <p>
 * A thread that holds a lock waits for each of its writes, so it reads them back, too.
 * Futures and publishers write on any thread, which neither knows the lock nor may block.
 * So their release waits for all writes that began while the lock was held. The release
 * of a blocking holder waits only for the writes of its thread, such as those of a
 * commit.
 */
final class CacheWrites implements PendingWrites {

	private static final Log logger = LogFactory.getLog(CacheWrites.class);

	private static final boolean NETTY_PRESENT = ClassUtils.isPresent("io.netty.util.concurrent.FastThreadLocalThread",
			CacheWrites.class.getClassLoader());

	/**
	 * The unconfirmed writes. The Redis client's queue of commands bounds their number.
	 */
	private final Set<Write> pending = ConcurrentHashMap.newKeySet();

	private final Warnings warnings = new Warnings();

	private final Duration timeout;

	/**
	 * Create an instance.
	 * @param timeout how long after its start a write may keep a lock
	 */
	CacheWrites(Duration timeout) {
		this.timeout = timeout;
	}

	/**
	 * Track a write that the current thread has just begun.
	 */
	void add(String cache, CompletableFuture<?> reply) {
		Write write = new Write(cache, reply, System.nanoTime(), Thread.currentThread());
		if (LockLease.current().isPresent() && mayBlock()) {
			end(write).join();
		}
		else {
			this.pending.add(write);
			CompletionStage<?> stage = reply;
			stage.whenComplete((result, failure) -> this.pending.remove(write));
		}
	}

	private static boolean mayBlock() {
		// A thread of Netty must not wait for a reply, because it may be the one that has
		// to read it
		return !Schedulers.isInNonBlockingThread()
				&& !(NETTY_PRESENT && Thread.currentThread() instanceof FastThreadLocalThread);
	}

	@Override
	public @Nullable CompletableFuture<Void> since(long nanoTime, boolean ownOnly) {
		if (this.pending.isEmpty()) {
			return null;
		}
		CompletableFuture<?>[] ends = this.pending.stream()
			.filter((write) -> write.start() - nanoTime >= 0 && (!ownOnly || write.thread() == Thread.currentThread()))
			.map(this::end)
			.toArray(CompletableFuture[]::new);
		return (ends.length > 0) ? CompletableFuture.allOf(ends) : null;
	}

	/**
	 * Return a future that completes when a write has succeeded, failed or timed out. As
	 * without a lock, a failure does not reach the caller.
	 */
	private CompletableFuture<?> end(Write write) {
		long remaining = write.start() + this.timeout.toNanos() - System.nanoTime();
		return LockTimer.SHARED.limit(write.reply().copy(), remaining).handle((result, failure) -> {
			if (failure != null) {
				warnOf(write, failure);
			}
			return write;
		});
	}

	private void warnOf(Write write, Throwable failure) {
		this.warnings.warn(logger,
				("A write to cache '%s' was not confirmed while a lock was held: %s. The next holder may read an old "
						+ "value. Check the Redis of the cache.")
					.formatted(LockException.printable(write.cache()),
							NestedExceptionUtils.getMostSpecificCause(failure)),
				"cache");
	}

	private record Write(String cache, CompletableFuture<?> reply, long start, Thread thread) {
	}

}
