package io.distributedlock.interceptor.call;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.ReleaseOutcome;

/**
 * The lease of a subscription. Its release ends the hold of this subscription only.
 * Otherwise the lock would be free while outer or inner subscriptions still use it.
 *
 * @param hold the hold of the subscription
 * @param lease the lease that all holds have in common
 */
record SubscriptionLease(ReactiveHold hold, LockLease lease) implements LockLease {

	@Override
	public String key() {
		return this.lease.key();
	}

	@Override
	public String name() {
		return this.lease.name();
	}

	@Override
	public long fencingToken() {
		return this.lease.fencingToken();
	}

	@Override
	public Duration remainingValidity() {
		return this.hold.isLeft() ? Duration.ZERO : this.lease.remainingValidity();
	}

	@Override
	public boolean isHeld() {
		return !this.hold.isLeft() && this.lease.isHeld();
	}

	@Override
	public void ensureHeld() {
		this.lease.ensureHeld();
		if (this.hold.isLeft()) {
			throw new LockLostException(key(),
					"Lock '%s' is not held any more: this subscription has released it.".formatted(key()));
		}
	}

	@Override
	public void onLost(Consumer<? super LockLease> callback) {
		this.lease.onLost((lost) -> {
			if (!this.hold.isLeft()) {
				callback.accept(this);
			}
		});
	}

	@Override
	public boolean extend(Duration ttl) {
		return !this.hold.isLeft() && this.lease.extend(ttl);
	}

	@Override
	public void keepFor(Duration time) {
		this.lease.keepFor(time);
	}

	@Override
	public boolean holdUntil(CompletionStage<?> end) {
		return this.lease.holdUntil(end);
	}

	@Override
	public void detach() {
		// There is nothing to detach, as this lease belongs to no thread
	}

	@Override
	public ReleaseOutcome release() {
		return this.hold.leaveAndWait();
	}

	@Override
	public CompletionStage<ReleaseOutcome> releaseAsync() {
		return this.hold.leave(true);
	}

	@Override
	public String toString() {
		return this.lease.toString();
	}

}
