package io.distributedlock.store;

import java.util.ArrayList;
import java.util.List;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * How far one owner has got with the former keys of its lock. All requests of the owner
 * carry the same claim, so the {@link FormerKeysStore} needs no table of owners.
 * <p>
 * Requests of one owner may overlap, and a store may repeat a release. So former keys
 * that were given back are never requested under the same tokens again: each
 * {@link Round} has its own.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class FormerKeysClaim {

	private final List<String> keys;

	/**
	 * A use of a lock token has several keys, too, but holds them from the start.
	 */
	private final @Nullable TokenUse tokenUse;

	/**
	 * The rounds that are over, until the store confirms their release.
	 */
	private final List<Round> unreleased = new ArrayList<>(0);

	private Round round = new Round(0, false);

	private AcquireReply.@Nullable Busy refusal;

	private volatile boolean ended;

	private FormerKeysClaim(List<String> keys) {
		this.keys = keys;
		this.tokenUse = null;
	}

	FormerKeysClaim(TokenUse tokenUse) {
		this.keys = tokenUse.owner().formerKeys();
		this.tokenUse = tokenUse;
	}

	/**
	 * Let the first request of an owner ask for former keys, too.
	 * @param request the request for the current key
	 * @param formerKeys the former keys, sorted
	 * @return the same request if there are none, or else one with another owner token
	 */
	public static LeaseRequest addTo(LeaseRequest request, List<String> formerKeys) {
		return formerKeys.isEmpty() ? request
				: new LeaseRequest(request.key(), FormerKeysTokens.naming(request.owner(), formerKeys), request.ttl(),
						request.waited(), new FormerKeysClaim(formerKeys));
	}

	List<String> keys() {
		return this.keys;
	}

	@Nullable TokenUse tokenUse() {
		return this.tokenUse;
	}

	/**
	 * Return the number of all keys of the lease in the store.
	 */
	int size() {
		return (this.tokenUse != null) ? this.tokenUse.size() : 1 + this.keys.size();
	}

	synchronized Round round() {
		return this.round;
	}

	/**
	 * Return the requests for the former keys in a round.
	 */
	List<LeaseRequest> requests(LeaseRequest request, Round round) {
		List<LeaseRequest> requests = new ArrayList<>(this.keys.size());
		for (int i = 0; i < this.keys.size(); i++) {
			String owner = FormerKeysTokens.forFormerKey(request.owner(), round.number, i);
			requests.add(new LeaseRequest(this.keys.get(i), owner, request.ttl(), request.waited()));
		}
		return requests;
	}

	/**
	 * Record that the owner holds all keys.
	 * @return false if another request has given them back meanwhile
	 */
	synchronized boolean grant(Round round) {
		round.granted |= round == this.round && this.refusal == null;
		return round.granted && round == this.round;
	}

	/**
	 * End a round whose keys are to be given back, unless an overlapping request has been
	 * granted in it.
	 * @param wasGranted whether the round was granted before this request began
	 * @param holdsCurrent whether the owner holds the current key
	 */
	synchronized void end(Round round, boolean wasGranted, boolean holdsCurrent) {
		if (round == this.round && round.requested && round.granted == wasGranted) {
			this.unreleased.add(round);
			this.round = new Round(round.number + 1, holdsCurrent);
		}
	}

	/**
	 * Record that a former key is busy for an owner that does not wait. It gives back its
	 * current key, whose token cannot change, so the refusal is final.
	 */
	synchronized void refuse(AcquireReply.Busy busy) {
		if (!this.round.granted) {
			this.refusal = busy;
		}
	}

	synchronized AcquireReply.@Nullable Busy refusal() {
		return this.refusal;
	}

	/**
	 * Record that a request has ended. If its round is over, the store may have read it
	 * after the release.
	 */
	synchronized void requestEnded(Round round) {
		if (round != this.round && !this.unreleased.contains(round)) {
			this.unreleased.add(round);
		}
	}

	synchronized List<Round> unreleased() {
		return List.copyOf(this.unreleased);
	}

	synchronized void released(Round round) {
		this.unreleased.remove(round);
	}

	/**
	 * Record that the owner has begun to release or keep its lock.
	 */
	void markEnded() {
		this.ended = true;
	}

	boolean hasEnded() {
		return this.ended;
	}

	@Override
	public String toString() {
		return this.keys.toString();
	}

	/**
	 * One attempt to get the former keys.
	 */
	static final class Round {

		private final int number;

		private volatile boolean requested;

		private volatile boolean granted;

		private volatile boolean afterCurrent;

		private Round(int number, boolean afterCurrent) {
			this.number = number;
			this.afterCurrent = afterCurrent;
		}

		/**
		 * Record that the former keys are requested.
		 * @param holdsCurrent whether the owner is known to hold the current key
		 */
		void request(boolean holdsCurrent) {
			if (holdsCurrent && !this.requested) {
				this.afterCurrent = true;
			}
			this.requested = true;
		}

		/**
		 * Record that the owner holds the current key, and waits for a former one.
		 */
		void waits() {
			this.afterCurrent = true;
		}

		boolean isRequested() {
			return this.requested;
		}

		boolean isGranted() {
			return this.granted;
		}

		/**
		 * Return whether a grant of the former keys is known to follow that of the
		 * current key.
		 */
		boolean isAfterCurrent() {
			return this.afterCurrent;
		}

	}

}
