package io.distributedlock.redis.redlock;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * A request that a node carries out only for the holder of a lock: to release, keep or
 * transfer it, or to write its job record. A majority decides whether the owner held it.
 */
final class HolderRequest extends Ballot<Long> {

	private final CompletableFuture<Boolean> result = new CompletableFuture<>();

	HolderRequest(Quorum quorum, List<NodeConnection> asked) {
		super(quorum, asked);
	}

	/**
	 * Run a script on all connected nodes, and return whether a majority had the lock.
	 */
	static CompletionStage<Boolean> onConnectedNodes(Quorum quorum, ScriptCall<?, Long> call) {
		return new HolderRequest(quorum, quorum.connected()).start(quorum.times().patience(), (node) -> node.run(call));
	}

	/**
	 * Ask the nodes.
	 * @param request runs on a node, and returns 1 if the owner held the lock there
	 * @return whether the owner held the lock
	 */
	CompletionStage<Boolean> start(long timeout, Function<NodeConnection, CompletionStage<Long>> request) {
		ask((node) -> timeout, request);
		return this.result;
	}

	@Override
	boolean isDecided() {
		return isHeld() || isNotHeld();
	}

	private boolean isHeld() {
		return count((reply) -> reply == 1) >= majority();
	}

	private boolean isNotHeld() {
		int votes = 0;
		long now = System.nanoTime();
		for (int i = 0; i < size(); i++) {
			// The denial of a node in quarantine does not count, as the node may have
			// lost the lock
			votes += (Objects.equals(vote(i), 0L) && voter(i).isVoting(now)) ? 1 : 0;
		}
		return quorum().isImpossibleWithout(votes);
	}

	@Override
	void ended() {
		// If a majority has replied and no node had the lock, it counts as not held. That
		// is what a repeated release finds
		boolean isGone = replyCount() >= majority() && count((reply) -> reply == 1) == 0;
		if (isHeld() || isNotHeld() || isGone) {
			this.result.complete(isHeld());
		}
		else {
			this.result.completeExceptionally(quorum().notReached(this));
		}
	}

}
