package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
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

	private final Executor pool;

	private final BooleanSupplier stopping;

	private final long startedAt;

	private long waitTime;

	private long pause = FIRST_PAUSE;

	private @Nullable LockStoreUnavailableException failure;

	private volatile @Nullable RuntimeException abortedWith;

	Retries(String key, Duration waitTime, Duration responseTimeout, EngineRuntime runtime, Executor pool, BooleanSupplier stopping) {
		this.key = key;
		this.responseTimeout = responseTimeout;
		this.runtime = runtime;
		this.pool = pool;
		this.stopping = stopping;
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
		long overdue = (this.failure != null) ? Math.max(-timeLeft(), 0) : 0;
		return this.responseTimeout.minusNanos(Math.min(overdue, this.responseTimeout.toNanos()));
	}

	/**
	 * Repeat nothing more. A first attempt keeps its outcome.
	 * @param reason what the caller gets instead of the next attempt
	 */
	public void abort(RuntimeException reason) {
		this.abortedWith = reason;
	}

	<T> T repeat(Supplier<T> step) {
		return repeat(step, () -> true);
	}

	/**
	 * Take a step on the current thread.
	 * @param intact whether the caller still has what the step relies on
	 */
	<T> T repeat(Supplier<T> step, BooleanSupplier intact) {
		while (true) {
			try {
				return step.get();
			}
			catch (LockStoreUnavailableException ex) {
				if (timeLeft() <= 0) {
					throw ex;
				}
				LockSupport.parkNanos(pauseAfter(ex));
			}
			if (Thread.currentThread().isInterrupted()) {
				throw new LockInterruptedException(this.key);
			}
			ensureGoingOn(intact);
		}
	}

	/**
	 * Take a step without blocking.
	 * @param step begins an attempt, which must end within a time limit
	 * @param intact whether the caller still has what the step relies on. It is asked
	 * before and after each repetition, and may block
	 * @return the outcome of the last attempt
	 */
	public CompletableFuture<Void> repeatAsync(Supplier<? extends CompletionStage<?>> step, BooleanSupplier intact) {
		CompletableFuture<Void> outcome = new CompletableFuture<>();
		follow(step.get(), outcome, () -> {
			ensureGoingOn(intact);
			return step.get().thenRunAsync(() -> ensureGoingOn(intact), this.pool);
		});
		return outcome;
	}

	private void follow(CompletionStage<?> attempt, CompletableFuture<Void> outcome,
			Supplier<CompletionStage<Void>> next) {
		attempt.whenComplete((result, thrown) -> {
			if (thrown == null) {
				outcome.complete(null);
			}
			else if (Futures.unwrapAll(thrown) instanceof LockStoreUnavailableException ex && timeLeft() > 0) {
				// The engine's own timer would drop the task at a shutdown
				this.runtime.timeouts()
					.schedule(() -> this.pool.execute(() -> follow(Futures.attempt(next), outcome, next)),
							pauseAfter(ex));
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

	private void ensureGoingOn(BooleanSupplier intact) {
		RuntimeException reason = this.stopping.getAsBoolean() ? new LockClosedException(this.key) : this.abortedWith;
		if (reason == null && !intact.getAsBoolean()) {
			// End the wait time, so that the failure is final
			this.waitTime = 0;
			reason = this.failure;
		}
		if (reason != null) {
			throw reason;
		}
	}

}
