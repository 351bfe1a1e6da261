package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.TokenOwner;
import org.jspecify.annotations.Nullable;

/**
 * Asks all nodes for the state of a lock. The holder is the owner that holds the lock on
 * a majority.
 * <p>
 * An owner is <em>in doubt</em> if the nodes that have not replied could give it that
 * majority. Most such owners are only on their way in or out, so a second look follows.
 * An owner that is in doubt in both looks keeps all other callers out, and counts as the
 * holder. If it is a lock token, the request fails instead, because it is unknown whether
 * the lock token is valid.
 * <p>
 * A mark, which records that a call has succeeded, is treated differently. It is written
 * only after the success, so one node that has it is proof enough. It counts as gone only
 * if a majority lacks it, as after a forced release that one node has missed.
 */
final class Inspection extends Ballot<LockState> {

	/**
	 * By how much the remaining times of nodes differ just because they reply at
	 * different moments.
	 */
	private static final Duration JITTER = Duration.ofMillis(10);

	private final String key;

	private final boolean thorough;

	/**
	 * The owners that were in doubt in the first look, or null if this is the first.
	 */
	private final @Nullable List<String> doubtedBefore;

	private final CompletableFuture<LockState> result = new CompletableFuture<>();

	/**
	 * Create an inspection.
	 * @param thorough whether to wait for the replies of all nodes until the time is up,
	 * even if some of them decide. A scan needs that to list each lock only once
	 */
	Inspection(Quorum quorum, String key, boolean thorough) {
		this(quorum, key, thorough, null);
	}

	private Inspection(Quorum quorum, String key, boolean thorough, @Nullable List<String> doubtedBefore) {
		super(quorum, quorum.voters());
		this.key = key;
		this.thorough = thorough;
		this.doubtedBefore = doubtedBefore;
	}

	/**
	 * Ask the nodes.
	 * @param lock the Redis key of the lock
	 */
	CompletionStage<LockState> start(byte[] lock) {
		ScriptCall<?, LockState> inspect = quorum().scripts().inspect(this.key, lock);
		ask(quorum().times().patience(), inspect);
		return this.result.thenCompose((state) -> {
			List<String> doubted = (this.thorough || state.holder() != null) ? List.of() : ownersInDoubt();
			if (!doubted.isEmpty()) {
				return (this.doubtedBefore == null) ? new Inspection(quorum(), this.key, false, doubted).start(lock)
						: settle(doubted);
			}
			return isExpiryInDoubt(state) ? new LockTokenExpiry(quorum(), state).start(inspect)
					: CompletableFuture.completedStage(state);
		});
	}

	private CompletionStage<LockState> settle(List<String> doubted) {
		return doubted.stream().anyMatch((owner) -> TokenOwner.parse(owner) != null)
				? CompletableFuture.failedStage(quorum().notReached(this)) : CompletableFuture.completedStage(
						replies().filter((state) -> doubted.get(0).equals(state.holder())).findFirst().orElseThrow());
	}

	/**
	 * Return whether a lock token holds the lock, and the nodes disagree on its expiry.
	 */
	private boolean isExpiryInDoubt(LockState state) {
		String holder = state.holder();
		return !this.thorough && holder != null && TokenOwner.parse(holder) != null
				&& remaining(holder).stream().anyMatch((time) -> time.minus(state.remaining()).compareTo(JITTER) > 0);
	}

	@Override
	boolean isDecided() {
		return !this.thorough && (isFree() || held() != null);
	}

	private boolean isFree() {
		return count((state) -> state.holder() == null) >= majority();
	}

	private List<String> ownersInDoubt() {
		return replies().flatMap((state) -> Stream.ofNullable(state.holder()))
			.filter((owner) -> !quorum().isImpossibleWithout(replyCount() - remaining(owner).size()))
			.filter((owner) -> this.doubtedBefore == null || this.doubtedBefore.contains(owner))
			.toList();
	}

	private @Nullable LockState anyMark() {
		return replies().filter((state) -> state.holder() != null && LeaseRequest.isMark(state.holder()))
			.findFirst()
			.orElse(null);
	}

	/**
	 * Return the state of the lock if it has the same holder on a majority.
	 */
	private @Nullable LockState held() {
		for (int i = 0; i < size(); i++) {
			LockState state = vote(i);
			String holder = (state != null) ? state.holder() : null;
			if (state != null && holder != null) {
				List<Duration> remaining = remaining(holder);
				if (remaining.size() >= majority()) {
					// The time for which a majority keeps the lock
					Duration end = remaining.get(remaining.size() - majority());
					LockState queue = longestQueue();
					return new LockState(this.key, holder, state.heldFor(), end, latestToken(), queue.waiters(),
							queue.waiting());
				}
			}
		}
		return null;
	}

	private List<Duration> remaining(String holder) {
		return replies().filter((state) -> holder.equals(state.holder())).map(LockState::remaining).sorted().toList();
	}

	/**
	 * Return the reply of the node with the most waiters.
	 */
	private LockState longestQueue() {
		return replies().reduce(new LockState(this.key, null, Duration.ZERO, 0),
				(longest, state) -> (state.waiting() > longest.waiting()) ? state : longest);
	}

	/**
	 * Return the nodes on which an owner holds the lock.
	 */
	List<NodeConnection> nodesWith(String holder) {
		List<NodeConnection> nodes = new ArrayList<>(size());
		for (int i = 0; i < size(); i++) {
			LockState state = vote(i);
			if (state != null && holder.equals(state.holder())) {
				nodes.add(voter(i));
			}
		}
		return nodes;
	}

	private long latestToken() {
		return replies().mapToLong(LockState::fencingToken).reduce(0, Math::max);
	}

	@Override
	void ended() {
		LockState held = held();
		if (held == null && !isFree()) {
			held = anyMark();
		}
		if (held != null) {
			this.result.complete(held);
		}
		else if (replyCount() >= majority()) {
			LockState queue = longestQueue();
			this.result.complete(new LockState(this.key, null, null, Duration.ZERO, latestToken(), queue.waiters(),
					queue.waiting()));
		}
		else {
			this.result.completeExceptionally(quorum().notReached(this));
		}
	}

}
