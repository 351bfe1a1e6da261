package io.distributedlock;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

import org.springframework.util.Assert;

/**
 * The leases of a current key and of a {@link KeySpellings#separate separate} former key
 * as one lease.
 */
final class LeaseWithFormerKey extends ThreadBoundLease {

	private final LockLease current;

	private final LockLease former;

	LeaseWithFormerKey(LockLease current, LockLease former) {
		this.current = current;
		this.former = former;
		forbidPassing(current);
		if (!isOver()) {
			enter();
		}
	}

	LockLease current() {
		return this.current;
	}

	LockLease former() {
		return this.former;
	}

	@Override
	public String key() {
		return this.current.key();
	}

	@Override
	protected boolean hasKey(String key) {
		return hasKey(this.current, key) || hasKey(this.former, key);
	}

	@Override
	public String name() {
		return this.current.name();
	}

	/**
	 * Return the fencing token of the former key, whose sequence earlier versions
	 * continue. That key is granted last, so the tokens also rise for callers that hold
	 * only the current key, as far as the tokens of both keys follow the same clock.
	 */
	@Override
	public long fencingToken() {
		return this.former.fencingToken();
	}

	@Override
	public Duration remainingValidity() {
		return Collections.min(List.of(this.current.remainingValidity(), this.former.remainingValidity()));
	}

	@Override
	public boolean isHeld() {
		return this.current.isHeld() && this.former.isHeld();
	}

	@Override
	public void ensureHeld() {
		this.current.ensureHeld();
		this.former.ensureHeld();
	}

	@Override
	protected void expectRelease(CompletionStage<?> briefWait) {
		expectRelease(this.current, briefWait);
		expectRelease(this.former, briefWait);
	}

	@Override
	protected String explainLoss() {
		return explainLoss(this.current.isHeld() ? this.former : this.current);
	}

	@Override
	public void onLost(Consumer<? super LockLease> callback) {
		Assert.notNull(callback, "'callback' must not be null");
		AtomicBoolean called = new AtomicBoolean();
		Consumer<LockLease> once = (lost) -> {
			if (!called.getAndSet(true)) {
				callback.accept(this);
			}
		};
		this.current.onLost(once);
		this.former.onLost(once);
	}

	@Override
	public boolean extend(Duration ttl) {
		boolean extended = this.current.extend(ttl);
		return this.former.extend(ttl) && extended;
	}

	@Override
	public void keepFor(Duration time) {
		this.former.keepFor(time);
		this.current.keepFor(time);
	}

	@Override
	public boolean holdUntil(CompletionStage<?> end) {
		return this.former.holdUntil(end) && this.current.holdUntil(end);
	}

	@Override
	public void detach() {
		exit();
		this.former.detach();
		this.current.detach();
	}

	@Override
	public ReleaseOutcome release() {
		exit();
		ReleaseOutcome ofFormer;
		ReleaseOutcome ofCurrent;
		try {
			ofFormer = this.former.release();
		}
		finally {
			ofCurrent = this.current.release();
		}
		return outcome(ofFormer, ofCurrent);
	}

	@Override
	public CompletionStage<ReleaseOutcome> releaseAsync() {
		exit();
		return releaseAsync(this.former).thenCombine(releaseAsync(this.current), LeaseWithFormerKey::outcome);
	}

	@Override
	protected CompletionStage<ReleaseOutcome> discardAsync() {
		exit();
		return discardAsync(this.former).thenCombine(discardAsync(this.current), LeaseWithFormerKey::outcome);
	}

	private static ReleaseOutcome outcome(ReleaseOutcome former, ReleaseOutcome current) {
		return (former == ReleaseOutcome.LOST
				|| (former == ReleaseOutcome.UNCONFIRMED && current == ReleaseOutcome.RELEASED)) ? former : current;
	}

	@Override
	protected boolean isOver() {
		return !(this.current instanceof ThreadBoundLease bound) || bound.isOver();
	}

	@Override
	public String toString() {
		return this.current.toString();
	}

}
