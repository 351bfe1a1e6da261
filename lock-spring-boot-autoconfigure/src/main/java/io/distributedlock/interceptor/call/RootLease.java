package io.distributedlock.interceptor.call;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;

import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.ThreadBoundLease;
import io.distributedlock.internal.LossReactions;
import io.distributedlock.internal.ReleasingFuture;

/**
 * The lease at the root of a tree of {@link ReactiveHold holds}. It has one listener for
 * its loss, which serves all holds, as there may be many during one lease.
 */
final class RootLease {

	private final LockLease lease;

	private final String key;

	private final int permits;

	private final LossReactions reactions = new LossReactions();

	private final AtomicBoolean listening = new AtomicBoolean();

	private volatile boolean used;

	RootLease(LockLease lease, LockSpec spec) {
		this.lease = lease;
		this.key = spec.key();
		this.permits = spec.permits();
	}

	/**
	 * Return how many callers may hold the lock at the same time.
	 */
	int permits() {
		return this.permits;
	}

	LockLease lease() {
		return this.lease;
	}

	/**
	 * Register a reaction to the loss of the lease, until {@link #forget} removes it. If
	 * the lease is already lost, the reaction runs now.
	 * @param subscription the subscription that reacts
	 * @param reaction the reaction, which must not block its thread
	 */
	void onLost(Object subscription, Runnable reaction) {
		if (this.listening.compareAndSet(false, true)) {
			this.reactions.add(subscription, reaction);
			this.lease.onLost(this.reactions::run);
		}
		else if (!this.lease.isHeld() || !this.reactions.add(subscription, reaction)) {
			reaction.run();
		}
	}

	/**
	 * Remove the reaction of a subscription.
	 * @param subscription the subscription
	 */
	void forget(Object subscription) {
		if (this.listening.get()) {
			this.reactions.remove(subscription);
		}
	}

	/**
	 * Record that the lock may have been used.
	 */
	void use() {
		this.used = true;
	}

	/**
	 * Release the lock.
	 * @param wait whether to wait for the store, if the current thread may block
	 * @return a stage with the outcome
	 */
	CompletionStage<ReleaseOutcome> release(boolean wait) {
		if (wait) {
			return CompletableFuture.completedStage(this.lease.release());
		}
		return (this.used ? ThreadBoundLease.releaseAsync(this.lease) : ThreadBoundLease.discardAsync(this.lease))
			.exceptionally((failure) -> {
				warnOf(failure);
				return ReleaseOutcome.UNCONFIRMED;
			});
	}

	/**
	 * Report what a wrapped lease has thrown on the way to its release. As for a blocking
	 * method, that must not hide the result of the work.
	 */
	void warnOf(Throwable failure) {
		ReleasingFuture.warnOfFailedRelease(LockException.printable(this.key), failure);
	}

}
