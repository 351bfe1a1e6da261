package io.distributedlock.engine;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiFunction;

import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockThreads;
import io.distributedlock.engine.AsyncDeadlines.Deadline;
import io.distributedlock.internal.FutureWaits;
import org.jspecify.annotations.Nullable;

/**
 * The future of a caller that does not block. If the caller completes or cancels it, the
 * wait is cancelled, and a lease that was granted meanwhile is released.
 * <p>
 * A caller that blocks for it does so in {@link FutureWaits}, so that an exhausted pool
 * does not make it leave its lease behind. It waits for a copy, because that class calls
 * the methods that this one overrides.
 *
 * @param <T> the result for the caller
 */
final class WaitingFuture<T> extends CompletableFuture<T> {

	private final BiFunction<@Nullable LockLease, Waiter, T> result;

	private volatile @Nullable Runnable abandoned;

	private volatile @Nullable Deadline phaseEnd;

	private volatile @Nullable CompletableFuture<T> polledCopy;

	/**
	 * Create a future.
	 * @param result makes the result from the lease, which is null if the lock is busy
	 */
	WaitingFuture(BiFunction<@Nullable LockLease, Waiter, T> result) {
		this.result = result;
	}

	/**
	 * Return the deadline at which the timer moves the wait on to its next phase.
	 */
	@Nullable Deadline phaseEnd() {
		return this.phaseEnd;
	}

	void setPhaseEnd(Deadline deadline) {
		this.phaseEnd = deadline;
	}

	void whenAbandoned(Runnable action) {
		this.abandoned = action;
		if (isDone()) {
			action.run();
		}
	}

	/**
	 * Return whether the caller has completed this with a lease that it got from
	 * elsewhere.
	 */
	boolean hasLease() {
		return !isCompletedExceptionally() && FutureWaits.join(this) instanceof LockLease;
	}

	boolean succeed(@Nullable LockLease lease, Waiter waiter) {
		this.abandoned = null;
		return super.complete(this.result.apply(lease, waiter));
	}

	/**
	 * End with a failure.
	 */
	void fail(Throwable failure) {
		this.abandoned = null;
		super.completeExceptionally(failure);
	}

	@Override
	public boolean cancel(boolean mayInterruptIfRunning) {
		return super.cancel(mayInterruptIfRunning) && abandon();
	}

	@Override
	public boolean complete(T value) {
		return super.complete(value) && abandon();
	}

	@Override
	public boolean completeExceptionally(Throwable failure) {
		return super.completeExceptionally(failure) && abandon();
	}

	@Override
	public T join() {
		refuseToBlockLocks();
		if (!isDone()) {
			FutureWaits.joinEnd(copy());
		}
		return super.join();
	}

	@Override
	public T get() throws InterruptedException, ExecutionException {
		refuseToBlockLocks();
		if (!isDone()) {
			FutureWaits.awaitEnd(copy());
		}
		return super.get();
	}

	@Override
	public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
		if (timeout > 0 && !isDone()) {
			refuseToBlockLocks();
			FutureWaits.awaitEnd(polledCopy(), unit.toNanos(timeout));
		}
		return super.get(0, unit);
	}

	/**
	 * Return one copy for all waits with a timeout. Each copy stays until this completes,
	 * and a candidate for leadership may poll for days.
	 */
	private CompletableFuture<T> polledCopy() {
		CompletableFuture<T> copy = this.polledCopy;
		if (copy == null) {
			copy = copy();
			this.polledCopy = copy;
		}
		return copy;
	}

	/**
	 * Fail this future if a thread of the store or the timer is about to block for it.
	 * Merely throwing would leave the wait running, and its lease would never be
	 * released.
	 */
	private void refuseToBlockLocks() {
		if (!isDone() && LockThreads.isCurrent()) {
			completeExceptionally(new IllegalStateException(
					"Thread '%s' must not block for the future of a lock, as the locks need it for replies and renewals. Use a dependent stage, such as thenAccept."
						.formatted(LockException.printable(Thread.currentThread().getName()))));
		}
	}

	private boolean abandon() {
		Runnable action = this.abandoned;
		if (action != null) {
			action.run();
		}
		return true;
	}

}
