package io.distributedlock.health;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.store.StoreStatus;
import org.jspecify.annotations.Nullable;

/**
 * Acquires and releases a lock on trial, and describes the store.
 */
final class LockHealthCheck {

	/**
	 * The time limit of the check, which is as long as callers wait for Redis by default.
	 * That leaves time for a new attempt, because a silent connection is replaced in half
	 * of it.
	 */
	private static final Duration TIMEOUT = Duration.ofSeconds(2);

	private static final Duration RETRY_DELAY = Duration.ofMillis(100);

	private final LockTemplate template;

	LockHealthCheck(LockTemplate template) {
		this.template = template;
	}

	/**
	 * Run the check.
	 * @param details receives the details of the health
	 * @return why no lock can be acquired, or null if one can
	 */
	@Nullable Throwable run(Map<String, Object> details) {
		try {
			return probeAndDescribe(details);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			return ex;
		}
		catch (RuntimeException ex) {
			return ex;
		}
	}

	private @Nullable Throwable probeAndDescribe(Map<String, Object> details) throws InterruptedException {
		Throwable failure = null;
		details.put("mode", this.template.store().mode());
		long start = System.nanoTime();
		long deadline = start + TIMEOUT.toNanos();
		CompletableFuture<StoreStatus> status = status().toCompletableFuture();
		try {
			await(probe(deadline), deadline);
			details.put("probeMillis", Math.round((System.nanoTime() - start) / 100_000.0) / 10.0);
		}
		catch (ExecutionException ex) {
			failure = Futures.unwrapAll(ex);
		}
		catch (TimeoutException ex) {
			failure = new LockStoreUnavailableException("No reply within " + TIMEOUT.toMillis() + " ms", ex);
		}
		describe(details, status, deadline);
		return failure;
	}

	/**
	 * Acquire a lock on trial. Like a caller, try again after a failure that may pass: a
	 * connection may have broken, and is about to be replaced.
	 */
	private CompletionStage<Void> probe(long deadline) {
		return this.template.probe()
			.exceptionallyComposeAsync(
					(failure) -> mayPass(failure, deadline) ? probe(deadline) : CompletableFuture.failedStage(failure),
					LockTimer.SHARED.after(RETRY_DELAY.toNanos()));
	}

	private boolean mayPass(Throwable failure, long deadline) {
		Throwable cause = Futures.unwrap(failure);
		return cause instanceof LockStoreUnavailableException && this.template.activity(0).outage() == null
				&& deadline - System.nanoTime() > 2 * RETRY_DELAY.toNanos();
	}

	private CompletionStage<StoreStatus> status() {
		try {
			return this.template.store().status();
		}
		catch (LockStoreException ex) {
			return CompletableFuture.failedStage(ex);
		}
	}

	private void describe(Map<String, Object> details, CompletableFuture<StoreStatus> status, long deadline)
			throws InterruptedException {
		LockStoreException outage = this.template.activity(0).outage();
		if (outage != null) {
			details.put("degraded", String.valueOf(outage.getMessage()));
		}
		try {
			StoreStatus known = await(status, deadline);
			details.putAll(known.details());
			if (!known.warnings().isEmpty()) {
				details.put("warnings", known.warnings());
			}
		}
		catch (ExecutionException | TimeoutException _) {
			// Missing details are no reason to be down
			details.put("warnings", List.of("The state of the servers is not known."));
		}
	}

	private static <T> T await(CompletionStage<T> stage, long deadline)
			throws InterruptedException, ExecutionException, TimeoutException {
		return FutureWaits.get(stage.toCompletableFuture(), Math.max(0, deadline - System.nanoTime()));
	}

}
