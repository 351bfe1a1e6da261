package io.distributedlock.engine;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ThreadBoundLease;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import org.jspecify.annotations.Nullable;

/**
 * Requests many locks in one round trip. The caller keeps the locks up to the first one
 * that is not granted. The later ones are released, because the caller is about to wait
 * for that lock, and holding a later key meanwhile could deadlock. That wait also reports
 * why the lock was not granted.
 */
final class FreeLocks {

	private final WaitCoordinator waits;

	private final EngineServices services;

	FreeLocks(EngineServices services, WaitCoordinator waits) {
		this.services = services;
		this.waits = waits;
	}

	/**
	 * Acquire locks for the current thread.
	 * @param isOwn tells whether the thread has a lock already
	 * @param reenter enters such a lock again, or returns null if that needs a wait
	 */
	List<LockLease> acquire(List<LockSpec> specs, Predicate<LockSpec> isOwn,
			Function<LockSpec, @Nullable LockLease> reenter) {
		Map<String, Waiter> requests = request(specs.stream().filter(isOwn.negate()).toList(), Thread.currentThread());
		long deadline = this.services.clock().nanoTime() + this.services.settings().responseTimeout().toNanos();
		try {
			for (Waiter request : requests.values()) {
				FutureWaits.awaitEnd(request, deadline - this.services.clock().nanoTime());
			}
		}
		catch (InterruptedException _) {
			Thread.currentThread().interrupt();
			requests.values().forEach(this.waits::withdraw);
			return List.of();
		}
		catch (RuntimeException | Error ex) {
			requests.values().forEach(this.waits::abandon);
			throw ex;
		}
		return collect(specs, requests, reenter);
	}

	/**
	 * Acquire locks that belong to no thread.
	 */
	CompletableFuture<List<LockLease>> acquireAsync(List<LockSpec> specs) {
		Map<String, Waiter> requests = request(specs, null);
		CompletableFuture<List<LockLease>> result = new CompletableFuture<>();
		Runnable end = () -> this.services.completions().execute(() -> {
			List<LockLease> leases = collect(specs, requests, (spec) -> null);
			if (!result.complete(leases)) {
				leases.forEach(ThreadBoundLease::discardAsync);
			}
		});
		CompletionStage<Void> replies = Futures.allOf(requests.values().stream());
		this.services.deadlines().runAfter(replies, this.services.settings().responseTimeout(), end);
		return result;
	}

	private Map<String, Waiter> request(List<LockSpec> specs, @Nullable Thread thread) {
		Map<String, Waiter> requests = new LinkedHashMap<>();
		try {
			for (LockSpec spec : specs) {
				requests.put(spec.key(), this.waits.request(spec, thread));
			}
			return requests;
		}
		catch (RuntimeException | Error ex) {
			requests.values().forEach(this.waits::abandon);
			throw ex;
		}
	}

	private List<LockLease> collect(List<LockSpec> specs, Map<String, Waiter> requests,
			Function<LockSpec, @Nullable LockLease> reenter) {
		List<LockLease> leases = new ArrayList<>(specs.size());
		try {
			for (LockSpec spec : specs) {
				Waiter request = requests.get(spec.key());
				LockLease lease = (request != null) ? this.waits.accept(request, spec) : reenter.apply(spec);
				if (lease == null) {
					break;
				}
				requests.remove(spec.key());
				leases.add(lease);
			}
			return leases;
		}
		catch (RuntimeException | Error ex) {
			leases.forEach(ThreadBoundLease::discardAsync);
			throw ex;
		}
		finally {
			requests.values().forEach(this.waits::withdraw);
		}
	}

}
