package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Supplier;

import io.distributedlock.InternalApi;
import io.distributedlock.LockClosedException;
import io.distributedlock.LockInterruptedException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import org.jspecify.annotations.Nullable;

/**
 * Repeats the steps of one call while the store is unavailable and the caller has wait
 * time left, as a {@link Contender} does for an acquisition. A step must be harmless to
 * repeat, even if the store carries out the failed attempt last.
 * <p>
 * A caller that blocks also gives up when a watcher needs its thread.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Retries {

	private static final long FIRST_PAUSE = Duration.ofMillis(20).toNanos();

	private static final long MAX_PAUSE = Duration.ofMillis(400).toNanos();

	private final String key;

	private final Duration responseTimeout;

	private final EngineRuntime runtime;

	private final BooleanSupplier stopping;

	private final LongPredicate threadIsNeeded;

	private final long startedAt;

	private final long waitTime;

	private long pause = FIRST_PAUSE;

	private volatile @Nullable LockStoreUnavailableException failure;

	private volatile boolean cancelled;

	/**
	 * Create the retries of a call that begins now.
	 * @param threadIsNeeded asks the watchers about the current thread, given the
	 * nanoseconds that its step has taken so far
	 */
	Retries(String key, Duration waitTime, Duration responseTimeout, EngineRuntime runtime, BooleanSupplier stopping,
			LongPredicate threadIsNeeded) {
		this.key = key;
		this.responseTimeout = responseTimeout;
		this.runtime = runtime;
		this.stopping = stopping;
		this.threadIsNeeded = threadIsNeeded;
		this.startedAt = runtime.clock().nanoTime();
		this.waitTime = waitTime.toNanos();
	}

	String key() {
		return this.key;
	}

	long startedAt() {
		return this.startedAt;
	}

	long timeLeft() {
		return this.waitTime - (this.runtime.clock().nanoTime() - this.startedAt);
	}

	/**
	 * Return how long to wait for a reply. Once a step has been repeated, all requests
	 * share one response timeout beyond the wait time.
	 * @return the timeout of the next request
	 */
	public Duration timeout() {
		long overdue = isRetrying() ? Math.max(-timeLeft(), 0) : 0;
		return this.responseTimeout.minusNanos(Math.min(overdue, this.responseTimeout.toNanos()));
	}

	/**
	 * Return whether an attempt of this call has failed, and is followed by another.
	 * @return false during the first attempt
	 */
	public boolean isRetrying() {
		return this.failure != null;
	}

	/**
	 * Repeat nothing more, because the caller no longer wants the outcome.
	 */
	public void cancel() {
		this.cancelled = true;
	}

	<T> T repeat(Supplier<T> step) {
		return repeat(step, () -> true);
	}

	/**
	 * Take a step on the current thread.
	 * @param <T> the type of the result
	 * @param step makes an attempt, which must end within a time limit
	 * @param intact whether the caller still has what the step relies on
	 * @return the result of the last attempt
	 */
	public <T extends @Nullable Object> T repeat(Supplier<T> step, BooleanSupplier intact) {
		long begunAt = this.runtime.clock().nanoTime();
		while (true) {
			try {
				return step.get();
			}
			catch (LockStoreUnavailableException ex) {
				if (timeLeft() <= 0 || this.threadIsNeeded.test(this.runtime.clock().nanoTime() - begunAt)) {
					throw ex;
				}
				LockSupport.parkNanos(pauseAfter(ex));
			}
			RuntimeException reason = Thread.currentThread().isInterrupted() ? new LockInterruptedException(this.key)
					: reasonToGiveUp(intact);
			if (reason != null) {
				throw reason;
			}
		}
	}

	/**
	 * Take a step without blocking.
	 * @param step begins an attempt, which must end within a time limit
	 * @param intact whether the caller still has what the step relies on
	 * @return the outcome of the last attempt
	 */
	public CompletableFuture<Void> repeatAsync(Supplier<CompletionStage<Void>> step, BooleanSupplier intact) {
		CompletableFuture<Void> outcome = new CompletableFuture<>();
		attempt(step, intact, outcome);
		return outcome;
	}

	private void attempt(Supplier<CompletionStage<Void>> step, BooleanSupplier intact,
			CompletableFuture<Void> outcome) {
		RuntimeException reason = isRetrying() ? reasonToGiveUp(intact) : null;
		if (reason != null) {
			outcome.completeExceptionally(reason);
			return;
		}
		CompletionStage<Void> attempt = Futures.attempt(step);
		attempt.whenComplete((result, thrown) -> {
			if (thrown == null) {
				outcome.complete(null);
			}
			else if (this.cancelled) {
				// Reactor would log any other failure of a cancelled subscription
				outcome.cancel(false);
			}
			else if (Futures.unwrapAll(thrown) instanceof LockStoreUnavailableException ex && timeLeft() > 0) {
				// The engine's own timer would drop the task at a shutdown
				this.runtime.timeouts().schedule(() -> attempt(step, intact, outcome), pauseAfter(ex));
			}
			else {
				outcome.completeExceptionally(Futures.unwrap(thrown));
			}
		});
	}

	private long pauseAfter(LockStoreUnavailableException ex) {
		this.failure = ex;
		long half = this.pause / 2;
		this.pause = Math.min(2 * this.pause, MAX_PAUSE);
		return Math.min(half + this.runtime.jitter().applyAsLong(half), timeLeft());
	}

	private @Nullable RuntimeException reasonToGiveUp(BooleanSupplier intact) {
		if (this.cancelled) {
			return new CancellationException();
		}
		if (this.stopping.getAsBoolean()) {
			return new LockClosedException(this.key);
		}
		return intact.getAsBoolean() ? null : this.failure;
	}

}
