package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import io.distributedlock.store.LockState;

/**
 * Asks all nodes when a lock token expires, because the first majority has disagreed.
 * <p>
 * The result is the median of their times. It matters because each use of the token ends
 * by giving the lock the expiry that it has read. The shortest time could undo an
 * extension that one node has missed. The longest could be the lease of the last use,
 * whose end has not reached that node yet.
 */
final class LockTokenExpiry extends Ballot<LockState> {

	private final LockState held;

	private final CompletableFuture<LockState> result = new CompletableFuture<>();

	/**
	 * Create the request.
	 * @param held what the first majority has said of the lock
	 */
	LockTokenExpiry(Quorum quorum, LockState held) {
		super(quorum, quorum.voters());
		this.held = held;
	}

	/**
	 * Ask the nodes. Once a majority has replied, a hung node delays the result only
	 * briefly.
	 * @return the state of the lock, with the corrected time
	 */
	CompletionStage<LockState> start(ScriptCall<?, LockState> inspect) {
		ask(quorum().times().patience(Duration.ZERO), inspect);
		return this.result;
	}

	@Override
	long toleratedSilence(int number) {
		return quorum().times().patience();
	}

	@Override
	boolean isDecided() {
		return false;
	}

	@Override
	void ended() {
		if (replyCount() < majority()) {
			this.result.completeExceptionally(quorum().notReached(this));
			return;
		}
		List<Duration> times = replies().map(this::remaining).sorted().toList();
		// The median of all nodes. A silent one may have an extension, so it counts as
		// the longest
		Duration median = times.get(majority() - 1);
		this.result.complete(new LockState(this.held.key(), this.held.holder(), this.held.heldFor(), median,
				this.held.fencingToken(), this.held.waiters(), this.held.waiting()));
	}

	private Duration remaining(LockState reply) {
		return Objects.equals(reply.holder(), this.held.holder()) ? reply.remaining() : Duration.ZERO;
	}

}
