package io.distributedlock.redis.redlock;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Release of a lock on all nodes. A majority decides whether the owner held it.
 */
final class Release extends Ballot<Long> {

	private final CompletableFuture<Boolean> result = new CompletableFuture<>();

	Release(Quorum quorum, List<NodeConnection> asked) {
		super(quorum, asked);
	}

	/**
	 * Run a script on all connected nodes, and return whether a majority had the lock.
	 */
	static CompletionStage<Boolean> onConnectedNodes(Quorum quorum, ScriptCall<?, Long> call) {
		return new Release(quorum, quorum.connected()).start(quorum.times().patience(), (node) -> node.run(call));
	}

	/**
	 * Ask the nodes.
	 * @param release releases the lock on a node, and returns 1 if the owner held it
	 * @return whether the owner held the lock
	 */
	CompletionStage<Boolean> start(long timeout, Function<NodeConnection, CompletionStage<Long>> release) {
		ask((node) -> timeout, release);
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
