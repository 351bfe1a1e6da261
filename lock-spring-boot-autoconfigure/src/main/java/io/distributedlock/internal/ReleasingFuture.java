package io.distributedlock.internal;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.Function;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * A future that completes like some work, but only after a release. Cancelling it cancels
 * the work. The release always waits for the end of the work, which may refuse to be
 * cancelled.
 *
 * @param <T> the type of the result
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public class ReleasingFuture<T extends @Nullable Object> extends CompletableFuture<T> {

	private static final PrintableLog logger = PrintableLog.of(ReleasingFuture.class);

	private final String key;

	private volatile CompletionStage<?> pending;

	/**
	 * Create a future.
	 * @param key the printable key of a lock of the work, for a message
	 * @param pending the stage to cancel until {@link #completeAfter} is called
	 */
	public ReleasingFuture(String key, CompletionStage<?> pending) {
		this.key = key;
		this.pending = pending;
	}

	/**
	 * Release when the work has ended, and then complete like it, even if the release
	 * fails. A caller that got that failure instead of the result might repeat the work.
	 * @param work the work
	 * @param release receives the failure of the work, or null, and begins the release
	 */
	public final void completeAfter(CompletionStage<T> work,
			Function<@Nullable Throwable, CompletionStage<?>> release) {
		this.pending = work;
		try {
			work.whenComplete((result, failure) -> end(result, failure, release));
		}
		catch (Throwable ex) {
			// The stage refuses the callback, so its end will never be known
			end(null, ex, release);
		}
		if (isCancelled()) {
			cancelPending();
		}
	}

	private void end(@Nullable T result, @Nullable Throwable wrapped,
			Function<@Nullable Throwable, CompletionStage<?>> release) {
		Throwable failure = (wrapped != null) ? Futures.unwrap(wrapped) : null;
		CompletionStage<?> released = Futures.attempt(() -> release.apply(failure));
		released.whenComplete((outcome, releaseFailure) -> {
			if (releaseFailure != null) {
				warnOfFailedRelease(this.key, releaseFailure);
			}
			if (failure != null) {
				completeExceptionally(failure);
			}
			else {
				complete(result);
			}
		});
	}

	/**
	 * Report the failure of a release, which the caller of the work does not get.
	 * @param key the printable key of the lock
	 * @param failure the failure
	 */
	public static void warnOfFailedRelease(String key, Throwable failure) {
		logger.warn(
				("The release of lock '%s' has failed, so the lock may still be held. The caller gets the "
						+ "outcome of its work. Check the code that wraps LockOperations or LockLease.")
					.formatted(key),
				Futures.unwrap(failure));
	}

	/**
	 * Fail at once, and cancel the work.
	 * @param failure the failure
	 */
	public final void abort(Throwable failure) {
		completeExceptionally(failure);
		cancelPending();
	}

	@Override
	public final boolean cancel(boolean mayInterruptIfRunning) {
		boolean cancelled = super.cancel(mayInterruptIfRunning);
		if (cancelled) {
			cancelPending();
		}
		return cancelled;
	}

	private void cancelPending() {
		CompletionStage<?> stage = this.pending;
		try {
			((stage instanceof Future<?> future) ? future : stage.toCompletableFuture()).cancel(true);
		}
		catch (UnsupportedOperationException ex) {
			logger.trace("The stage cannot be cancelled", ex);
		}
	}

}
