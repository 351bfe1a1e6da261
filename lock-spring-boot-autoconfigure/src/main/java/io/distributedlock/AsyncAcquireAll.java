package io.distributedlock;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import org.jspecify.annotations.Nullable;

/**
 * Acquires several locks one after the other without blocking, all of them or none. If a
 * caller cancels or completes this future first, the wait ends, and the locks that were
 * acquired until then are released.
 */
final class AsyncAcquireAll extends CompletableFuture<LockLeases> {

	private final LockOperations operations;

	private final List<LockSpec> specs;

	private final long start = System.nanoTime();

	/**
	 * The leases so far. Used by one thread at a time.
	 */
	private final List<LockLease> held;

	private volatile @Nullable CompletableFuture<LockLease> current;

	AsyncAcquireAll(LockOperations operations, Collection<LockSpec> specs) {
		this.operations = operations;
		this.specs = List.copyOf(LockLeases.inOrder(specs));
		if (this.specs.isEmpty()) {
			throw new IllegalArgumentException("'specs' must not be empty");
		}
		this.held = new ArrayList<>(this.specs.size());
	}

	CompletableFuture<LockLeases> start() {
		acquireMissing();
		return this;
	}

	private void acquireMissing() {
		while (this.held.size() < this.specs.size()) {
			CompletableFuture<LockLease> next = acquireNext();
			this.current = next;
			if (isDone()) {
				next.cancel(true);
			}
			if (!next.isDone()) {
				follow(next);
				return;
			}
			if (!next.handle(this::take).join()) {
				return;
			}
		}
		if (!super.complete(LockLeases.of(this.held))) {
			LockLeases.discardAll(this.held);
		}
	}

	private CompletableFuture<LockLease> acquireNext() {
		try {
			return this.operations.acquireAsync(nextSpec());
		}
		catch (RuntimeException ex) {
			return CompletableFuture.failedFuture(ex);
		}
	}

	private LockSpec nextSpec() {
		LockSpec spec = this.specs.get(this.held.size());
		return this.held.isEmpty() ? spec : LockLeases.withRemainingWait(spec, this.start);
	}

	private void follow(CompletionStage<LockLease> next) {
		next.whenComplete((lease, failure) -> {
			if (take(lease, failure)) {
				acquireMissing();
			}
		});
	}

	/**
	 * Keep a lease, or release all if the wait has failed or the caller has given up.
	 * @return whether to continue
	 */
	private boolean take(@Nullable LockLease lease, @Nullable Throwable failure) {
		if (lease != null) {
			this.held.add(lease);
		}
		if (failure == null && !isDone()) {
			return true;
		}
		CompletionStage<?> discarded = LockLeases.allOf(LockLeases.discardAll(this.held));
		if (failure != null) {
			discarded.whenComplete((ignored, unexpected) -> fail(failure));
		}
		return false;
	}

	private void fail(Throwable failure) {
		super.completeExceptionally((failure instanceof LockNotAcquiredException busy)
				? LockLeases.withTotalWait(busy, this.start) : failure);
	}

	@Override
	public boolean cancel(boolean mayInterruptIfRunning) {
		return super.cancel(mayInterruptIfRunning) && cancelWait();
	}

	@Override
	public boolean complete(LockLeases value) {
		return super.complete(value) && cancelWait();
	}

	@Override
	public boolean completeExceptionally(Throwable failure) {
		return super.completeExceptionally(failure) && cancelWait();
	}

	/**
	 * End the wait on the thread that gives up. A dependent stage might run on another
	 * thread, after the caller has continued.
	 */
	private boolean cancelWait() {
		CompletableFuture<LockLease> wait = this.current;
		if (wait != null) {
			wait.cancel(true);
		}
		return true;
	}

}
