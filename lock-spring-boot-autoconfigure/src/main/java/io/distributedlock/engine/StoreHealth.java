package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

/**
 * Distinguishes store outages from short failures, such as a connection that breaks and
 * is replaced. An outage begins when a caller gets no reply, or when calls have failed
 * for as long as the response timeout. It ends when no call has failed for a second and a
 * test lock has been acquired. So one failed server among several causes one outage, even
 * if other calls succeed.
 * <p>
 * A refusal, such as that of a password, is no outage, because it reaches its caller at
 * once. It is only remembered for the endpoint.
 */
final class StoreHealth {

	private static final PrintableLog logger = PrintableLog.of(StoreHealth.class);

	private static final long CALM = Duration.ofSeconds(1).toNanos();

	private final LockTimer timer;

	private final LockClock clock;

	private final ListenerNotifier listeners;

	private final Supplier<CompletionStage<Void>> trial;

	private final long responseTimeout;

	private final AtomicReference<@Nullable Outage> outage = new AtomicReference<>();

	private volatile @Nullable LockStoreException refusal;

	private volatile boolean neverReached;

	/**
	 * Create an instance that initially considers the store healthy.
	 * @param trial acquires and releases a lock. The stage fails if that is impossible
	 * @param responseTimeout how long the store has for a reply, in nanoseconds
	 */
	StoreHealth(LockTimer timer, LockClock clock, ListenerNotifier listeners, Supplier<CompletionStage<Void>> trial,
			long responseTimeout) {
		this.timer = timer;
		this.clock = clock;
		this.listeners = listeners;
		this.trial = trial;
		this.responseTimeout = responseTimeout;
	}

	/**
	 * Record that a call has failed, or got no reply in time. An outage begins only if
	 * calls keep failing for the response timeout, and refusals do not count for it.
	 */
	void failed(Throwable cause) {
		LockStoreException failure = storeFailure(cause);
		recordRefusal(failure);
		this.listeners.storeFailed(failure);
		if (failure instanceof LockStoreUnavailableException) {
			Outage current = outage(failure);
			long now = this.clock.nanoTime();
			current.latestFailureAt = now;
			if (now - current.startedAt >= this.responseTimeout) {
				report(current);
			}
		}
	}

	/**
	 * Remember a failure if it is a refusal of the store.
	 */
	void recordRefusal(Throwable cause) {
		if (cause instanceof LockStoreException refused && !(refused instanceof LockStoreUnavailableException)) {
			this.refusal = refused;
			this.neverReached = false;
		}
	}

	/**
	 * Record that the store has carried out a request. This does not end an outage.
	 */
	void succeeded() {
		// Every acquisition comes here, so the fields are only read unless they change
		if (this.refusal != null || this.neverReached) {
			this.refusal = null;
			this.neverReached = false;
		}
	}

	/**
	 * Return the latest refusal, or null if a request has succeeded since.
	 */
	@Nullable LockStoreException refusal() {
		return this.refusal;
	}

	/**
	 * Record that the store was unavailable at startup: an outage begins.
	 */
	void notReachedAtStartup(LockStoreUnavailableException failure) {
		this.neverReached = true;
		callerFailed(failure);
	}

	boolean wasNeverReached() {
		return this.neverReached;
	}

	/**
	 * Record that a call got a reply. Earlier failures are forgotten unless an outage has
	 * begun.
	 */
	void replied() {
		succeeded();
		Outage current = this.outage.get();
		if (current != null && !current.isReported()) {
			this.outage.compareAndSet(current, null);
		}
	}

	/**
	 * Record that a caller got no reply: an outage begins.
	 */
	void callerFailed(LockStoreUnavailableException failure) {
		report(outage(failure));
	}

	private Outage outage(LockStoreException failure) {
		Outage current = this.outage.get();
		while (current == null) {
			Outage begun = new Outage(this.clock.nanoTime(), failure);
			if (this.outage.compareAndSet(null, begun)) {
				this.timer.scheduleWithRetry(() -> check(begun), CALM);
			}
			current = this.outage.get();
		}
		return current;
	}

	private void report(Outage current) {
		if (current.report()) {
			logger.warn("The lock store is degraded: " + current.firstFailure.getMessage());
			this.listeners.storeDegraded(current.firstFailure);
		}
	}

	private static LockStoreException storeFailure(Throwable cause) {
		if (cause instanceof LockStoreException failure) {
			return failure;
		}
		return (cause instanceof TimeoutException)
				? new LockStoreUnavailableException("The store gave no reply in time", cause)
				: new LockStoreException("The store has failed: " + cause, cause);
	}

	/**
	 * Return whether a caller should wait for a better reply after an unusable one: there
	 * is no known outage, and the response timeout is not over.
	 * @param since when the caller began to wait
	 */
	boolean mayRecoverFor(long since, long now) {
		return failure() == null && now - since < this.responseTimeout;
	}

	/**
	 * Return the first failure of the current outage, or null if there is none.
	 */
	@Nullable LockStoreException failure() {
		Outage current = this.outage.get();
		return (current != null && current.isReported()) ? current.firstFailure : null;
	}

	private void check(Outage checked) {
		Outage current = this.outage.get();
		if (current == null || !current.equals(checked)) {
			return;
		}
		long sinceFailure = this.clock.nanoTime() - current.latestFailureAt;
		if (sinceFailure < CALM) {
			this.timer.scheduleWithRetry(() -> check(current), CALM - sinceFailure);
			return;
		}
		CompletionStage<Void> reply = this.timer.limit(this.trial.get().toCompletableFuture().copy(),
				Math.max(CALM, this.responseTimeout));
		reply.whenComplete((_, failure) -> {
			if (failure == null) {
				end(current);
			}
			else {
				report(current);
				this.timer.scheduleWithRetry(() -> check(current), CALM);
			}
		});
	}

	private void end(Outage over) {
		if (this.outage.compareAndSet(over, null) && over.isReported()) {
			Duration length = Duration.ofNanos(this.clock.nanoTime() - over.startedAt);
			logger.info("The lock store has recovered after %d ms".formatted(length.toMillis()));
			this.listeners.storeRecovered(length);
		}
	}

	/**
	 * A time during which the store fails.
	 */
	private static final class Outage {

		private final long startedAt;

		private final LockStoreException firstFailure;

		private final AtomicBoolean reported = new AtomicBoolean();

		private volatile long latestFailureAt;

		private Outage(long startedAt, LockStoreException failure) {
			this.startedAt = startedAt;
			this.firstFailure = failure;
			this.latestFailureAt = startedAt;
		}

		boolean isReported() {
			return this.reported.get();
		}

		/**
		 * Mark this as reported.
		 * @return whether it was not reported before
		 */
		boolean report() {
			return this.reported.compareAndSet(false, true);
		}

	}

}
