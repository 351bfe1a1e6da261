package io.distributedlock.internal;

import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Blocks for futures. No other class of the library does.
 * <p>
 * A {@code ForkJoinPool} replaces a worker that waits for a future. When it has no thread
 * left, the wait throws a {@link RejectedExecutionException}, although the request behind
 * the future goes on. These methods then wait on a latch. They do not begin with the
 * latch, because the pool would not replace the worker, and a holder that needs the pool
 * could starve.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class FutureWaits {

	private FutureWaits() {
	}

	/**
	 * Wait like {@link Future#get()}.
	 * @param <T> the type of the result
	 * @param future the future
	 * @return its result
	 * @throws InterruptedException if the thread is interrupted
	 * @throws ExecutionException if the future fails
	 */
	public static <T extends @Nullable Object> T get(Future<T> future) throws InterruptedException, ExecutionException {
		try {
			return future.get();
		}
		catch (RejectedExecutionException ex) {
			endOf(future, ex).await();
			return future.get();
		}
	}

	/**
	 * Wait like {@link Future#get(long, TimeUnit)}.
	 * @param <T> the type of the result
	 * @param future the future
	 * @param nanos the longest time to wait
	 * @return its result
	 * @throws InterruptedException if the thread is interrupted
	 * @throws ExecutionException if the future fails
	 * @throws TimeoutException if the time is over
	 */
	public static <T extends @Nullable Object> T get(Future<T> future, long nanos)
			throws InterruptedException, ExecutionException, TimeoutException {
		long start = System.nanoTime();
		try {
			return future.get(nanos, TimeUnit.NANOSECONDS);
		}
		catch (RejectedExecutionException ex) {
			if (!endOf(future, ex).await(nanos - (System.nanoTime() - start), TimeUnit.NANOSECONDS)) {
				throw new TimeoutException();
			}
			return future.get();
		}
	}

	private static CountDownLatch endOf(Future<?> future, RejectedExecutionException rejection) {
		if (!(future instanceof CompletionStage<?> stage)) {
			// The plain future of an application does not announce its end
			throw rejection;
		}
		CountDownLatch end = new CountDownLatch(1);
		stage.whenComplete((result, failure) -> end.countDown());
		return end;
	}

	/**
	 * Wait like {@link CompletableFuture#join()}.
	 * @param <T> the type of the result
	 * @param future the future
	 * @return its result
	 */
	public static <T extends @Nullable Object> T join(CompletableFuture<T> future) {
		joinEnd(future);
		return future.join();
	}

	/**
	 * Block until a future has ended in any way. An interrupt does not end the wait, and
	 * its flag stays set.
	 * @param future the future
	 */
	public static void joinEnd(CompletableFuture<?> future) {
		// CompletableFuture.join() would lose the flag when it is rejected
		boolean interrupted = false;
		try {
			while (!future.isDone()) {
				try {
					awaitEnd(future);
				}
				catch (InterruptedException _) {
					interrupted = true;
				}
			}
		}
		finally {
			if (interrupted) {
				Thread.currentThread().interrupt();
			}
		}
	}

	/**
	 * Block until a future has ended in any way.
	 * @param future the future
	 * @throws InterruptedException if the thread is interrupted
	 */
	public static void awaitEnd(CompletableFuture<?> future) throws InterruptedException {
		try {
			get(future);
		}
		catch (ExecutionException | CancellationException _) {
			// The caller reads the outcome from the future
		}
	}

	/**
	 * Block until a future has ended in any way, or the time is over.
	 * @param future the future
	 * @param nanos the longest time to wait
	 * @return whether it has ended
	 * @throws InterruptedException if the thread is interrupted
	 */
	public static boolean awaitEnd(CompletableFuture<?> future, long nanos) throws InterruptedException {
		try {
			get(future, Math.max(nanos, 0));
			return true;
		}
		catch (ExecutionException | CancellationException _) {
			return true;
		}
		catch (TimeoutException _) {
			return false;
		}
	}

	/**
	 * Block until a reply arrives, the timeout is over or the thread is interrupted.
	 * @param <T> the type of the reply
	 * @param reply the stage of the reply
	 * @param timeout the longest time to wait
	 * @param interrupted creates the exception for an interrupt, whose flag stays set
	 * @param failed translates the {@link TimeoutException} of this wait, or the
	 * {@link ExecutionException} that wraps the failure of the stage
	 * @return the reply
	 */
	public static <T> T awaitReply(CompletionStage<T> reply, Duration timeout,
			Function<InterruptedException, RuntimeException> interrupted,
			Function<Exception, RuntimeException> failed) {
		try {
			return get(reply.toCompletableFuture(), timeout.toNanos());
		}
		catch (ExecutionException | TimeoutException ex) {
			throw failed.apply(ex);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			throw interrupted.apply(ex);
		}
	}

	/**
	 * Wait for a step that ends within a time limit, and throw its failure. An interrupt
	 * does not end the wait.
	 * @param step the step
	 */
	public static void joinStep(CompletableFuture<?> step) {
		try {
			join(step);
		}
		catch (CompletionException ex) {
			if (ex.getCause() instanceof RuntimeException cause) {
				// Give the exception the stack trace of the caller, as it was created on
				// a thread of the store
				cause.fillInStackTrace();
				throw cause;
			}
			throw ex;
		}
	}

}
