package io.distributedlock.interceptor.call;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.internal.BriefWait;
import io.distributedlock.internal.Futures;
import org.jspecify.annotations.Nullable;

/**
 * The cancelled calls whose coroutines are about to release their locks. A cancelled
 * caller continues before the coroutine behind its proxy has ended, so it cannot do its
 * {@link BriefWait}. The next call takes that wait over, because it would otherwise be
 * refused on account of its own predecessor. An entry lasts no longer than that wait.
 */
final class CancelledCalls {

	private final Map<Lock, CompletableFuture<?>> waits = new ConcurrentHashMap<>();

	private final Supplier<LockOperations> operations;

	CancelledCalls(Supplier<LockOperations> operations) {
		this.operations = operations;
	}

	/**
	 * Add a cancelled call.
	 * @param outer the holds of the subscriptions around the call, by their keys
	 * @param released completes after its release
	 */
	void add(LockedCall call, Map<String, ReactiveHold> outer, CompletionStage<?> released) {
		CompletableFuture<?> wait = BriefWait.of(released).toCompletableFuture();
		for (LockSpec spec : call.specs()) {
			Lock lock = new Lock(spec.key(), outer.get(spec.key()));
			// A shared lock may have several cancelled holders
			CompletionStage<?> all = this.waits.merge(lock, wait, CompletableFuture::allOf);
			all.thenRun(() -> this.waits.remove(lock, all));
		}
	}

	/**
	 * Return what a call must wait for before it asks for its locks.
	 * @param outer the holds of the subscriptions around the call, by their keys
	 * @return a future that never fails, or null if the call may begin at once
	 */
	@Nullable CompletableFuture<?> waitOf(LockedCall call, Map<String, ReactiveHold> outer) {
		if (this.waits.isEmpty()) {
			return null;
		}
		List<CompletableFuture<?>> found = call.specs()
			.stream()
			.filter(this::wouldNotWait)
			.<CompletableFuture<?>>flatMap(
					(spec) -> Stream.ofNullable(this.waits.get(new Lock(spec.key(), outer.get(spec.key())))))
			.toList();
		return found.isEmpty() ? null : Futures.allOf(found.stream());
	}

	/**
	 * Any other call waits in the queue of the lock, which keeps the order of callers.
	 */
	private boolean wouldNotWait(LockSpec spec) {
		return Objects.equals(spec.maxWaiters(), 0)
				|| Objects.requireNonNullElseGet(spec.waitTime(), this.operations.get()::defaultWaitTime)
					.compareTo(BriefWait.LIMIT) < 0;
	}

	/**
	 * A lock as calls compete for it. Code inside a cancelled call has another outer
	 * hold, so it does not wait for itself.
	 */
	private record Lock(String key, @Nullable ReactiveHold outer) {
	}

}
