package io.distributedlock;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

import io.distributedlock.internal.Futures;
import io.distributedlock.internal.ReleasingFuture;
import org.jspecify.annotations.Nullable;

/**
 * An asynchronous action, from the wait for its lock to its release.
 *
 * @param <T> the type of the result
 */
final class AsyncExecution<T extends @Nullable Object> extends ReleasingFuture<T> {

	private final CompletionStage<LockLease> acquisition;

	private final Function<? super LockLease, ? extends CompletionStage<T>> action;

	AsyncExecution(String key, CompletionStage<LockLease> acquisition,
			Function<? super LockLease, ? extends CompletionStage<T>> action) {
		super(LockException.printable(key), acquisition);
		this.acquisition = acquisition;
		this.action = action;
	}

	CompletableFuture<T> start() {
		this.acquisition.whenComplete((lease, failure) -> {
			if (failure != null) {
				completeExceptionally(Futures.unwrap(failure));
			}
			else {
				run(lease);
			}
		});
		return this;
	}

	private void run(LockLease lease) {
		if (isDone()) {
			ThreadBoundLease.discardAsync(lease);
			return;
		}
		CompletionStage<T> stage;
		try {
			stage = Objects.requireNonNull(this.action.apply(lease), "The action must not return null");
		}
		catch (Throwable ex) {
			stage = CompletableFuture.failedStage(ex);
		}
		completeAfter(stage, (failure) -> ThreadBoundLease.releaseAsync(lease));
	}

}
