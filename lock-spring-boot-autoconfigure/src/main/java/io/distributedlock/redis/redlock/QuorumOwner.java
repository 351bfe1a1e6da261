package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.redis.redlock.Vote.Given;
import io.distributedlock.redis.redlock.Vote.Outdated;
import io.distributedlock.redis.redlock.Vote.Taken;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.AcquireReply.Granted;
import io.distributedlock.store.LeaseRequest;
import org.jspecify.annotations.Nullable;

/**
 * Owner that wants or has a lock on the quorum, from its first question until it gives up
 * or releases the lock. It acquires the lock like this:
 * <ol>
 * <li>The caller {@linkplain #ask asks}. The owner proposes fencing tokens and asks all
 * nodes for their votes, in a {@linkplain VotingRound round}.
 * <li>The round ends as soon as the votes decide. With a majority of them the lock is
 * {@linkplain #granted granted}. Without it, the round withdraws all votes.
 * <li>After a {@linkplain #refused refusal} the owner starts another round if that may
 * succeed soon, or answers that the lock is busy.
 * <li>The nodes note an owner that waits, and each tells it {@linkplain #hinted when it
 * is its turn}. Then the caller asks again.
 * </ol>
 */
final class QuorumOwner implements ScriptCall.Sender {

	/**
	 * How many rounds may follow the first one at once: because a node has voted for
	 * higher fencing tokens, or because the votes were split and this owner does not
	 * wait.
	 */
	private static final int MAX_REPETITIONS = 5;

	private static final long MIN_SPLIT_DELAY = Duration.ofNanos(200_000).toNanos();

	private static final long MAX_SPLIT_DELAY = Duration.ofMillis(64).toNanos();

	/**
	 * How long an owner that does not wait goes on while others are ahead of it. This is
	 * well within the time in which its caller expects an answer.
	 */
	private static final long PATIENCE_BEHIND_OTHERS = Duration.ofMillis(20).toNanos();

	/**
	 * How long to wait for the hints of a majority after the first.
	 */
	private static final long HINT_DELAY = Duration.ofMillis(5).toNanos();

	/**
	 * How precisely Redis ends a lease.
	 */
	private static final long EXPIRY_PRECISION = Duration.ofMillis(2).toNanos();

	private final Quorum quorum;

	private final long ticket;

	private volatile LeaseRequest request;

	private final BitSet hintedBy = new BitSet();

	/**
	 * The answer to the question that the nodes are being asked, or null if there is
	 * none.
	 */
	private @Nullable CompletableFuture<AcquireReply> answer;

	/**
	 * The answer to questions that came after the nodes had been asked. A lease counts
	 * from its question, so these need a round that starts later.
	 */
	private @Nullable CompletableFuture<AcquireReply> nextAnswer;

	private boolean enqueue;

	private long askedAt;

	private int repetitions;

	private int splits;

	private long latestToken;

	/**
	 * By how many microseconds the next tokens are ahead of the time. Tokens age on their
	 * way to the nodes, so those of nearer instances would always be higher.
	 */
	private long lead;

	private boolean hinted;

	private volatile @Nullable Long grantedToken;

	private volatile long usedUntil;

	private volatile boolean ended;

	/**
	 * Create an owner.
	 * @param ticket the time since which it waits. Nodes order their waiters by it
	 */
	QuorumOwner(Quorum quorum, LeaseRequest request, long ticket) {
		this.quorum = quorum;
		this.request = request;
		this.ticket = ticket;
		this.usedUntil = System.nanoTime();
	}

	LeaseRequest request() {
		return this.request;
	}

	boolean isFor(LeaseRequest other) {
		return this.request.key().equals(other.key()) && this.request.owner().equals(other.owner());
	}

	long ticket() {
		return this.ticket;
	}

	/**
	 * Ask the nodes for the lock. If they are being asked already, ask again as soon as
	 * they have answered.
	 * @param enqueue whether the owner waits if the lock is busy
	 */
	CompletionStage<AcquireReply> ask(LeaseRequest request, boolean enqueue) {
		CompletableFuture<AcquireReply> asked = new CompletableFuture<>();
		synchronized (this) {
			this.request = request;
			this.enqueue = enqueue;
			if (this.answer != null) {
				this.nextAnswer = (this.nextAnswer != null) ? this.nextAnswer : asked;
				return this.nextAnswer;
			}
			begin(asked);
		}
		startRound();
		return asked;
	}

	private void begin(CompletableFuture<AcquireReply> asked) {
		this.answer = asked;
		this.askedAt = System.nanoTime();
		this.repetitions = 0;
		this.hinted = false;
		usedFor(this.request.ttl());
	}

	/**
	 * Start a round with new fencing tokens, or with the granted ones if the owner has
	 * the lock and asks again.
	 */
	private void startRound() {
		Long granted = this.grantedToken;
		if (granted != null) {
			new VotingRound(granted, 0, true).start();
			return;
		}
		Long now = this.quorum.fencingTokens().now();
		if (now != null) {
			startRound(now);
			return;
		}
		this.quorum.readClocks().whenComplete((time, failure) -> {
			if (failure != null) {
				answer(null, (LockStoreException) failure);
			}
			else {
				startRound(time);
			}
		});
	}

	private void startRound(long now) {
		long token;
		synchronized (this) {
			this.hintedBy.clear();
			token = this.quorum.fencingTokens()
				.propose(this.request.key(), now, Math.max(this.latestToken, now + this.lead));
			// Never propose the same tokens twice: their withdrawal may still be under
			// way
			this.latestToken = FencingTokens.last(token);
		}
		new VotingRound(token, FencingTokens.last(token) - now, false).start();
	}

	private void granted(long token) {
		this.grantedToken = token;
		this.quorum.owners().granted(this);
		answer(new Granted(token), null);
	}

	/**
	 * Decide what follows a round without a majority of the votes.
	 */
	private void refused(VotingRound round) {
		synchronized (this) {
			this.latestToken = Math.max(this.latestToken, round.latestToken());
			this.lead = round.isOutdated()
					? TimeUnit.NANOSECONDS.toMicros(Math.min(round.elapsed(), this.quorum.times().lag())) : 0;
		}
		if (this.ended) {
			answer(notWanted(), null);
		}
		else if (round.answers() < this.quorum.majority()) {
			answer(null, round.failure());
		}
		else if (round.repeated) {
			// The granted lease has run out
			this.grantedToken = null;
			startRound();
		}
		else if (round.isOutdated() && repeats()) {
			startRound();
		}
		else {
			String holder = round.holder();
			if (holder != null) {
				answer(busy(holder, round.remaining()), null);
			}
			else {
				votesSplit(round);
			}
		}
	}

	/**
	 * Several owners have votes, and none has a majority. All of them try again, but not
	 * at the same time.
	 */
	private void votesSplit(VotingRound round) {
		boolean ahead = round.isAhead();
		long delay = splitDelay(round, ahead);
		if (!this.enqueue && repeats() && (ahead || isInTime(delay))) {
			this.quorum.timer().schedule(this::tryAgain, delay);
		}
		else {
			answer(busy(round.anyHolder(), Duration.ofNanos(delay)), null);
		}
	}

	private synchronized boolean repeats() {
		return !isOver() && this.repetitions++ < MAX_REPETITIONS;
	}

	/**
	 * Return when to try again. The owner with the most votes does it as soon as the
	 * others have withdrawn theirs, which takes as long as a round. The others do it
	 * later, after a random time that grows with each try.
	 */
	private long splitDelay(VotingRound round, boolean ahead) {
		long elapsed = Math.max(round.elapsed(), MIN_SPLIT_DELAY);
		if (ahead) {
			return Math.min(elapsed, MAX_SPLIT_DELAY);
		}
		int tries;
		synchronized (this) {
			tries = Math.min(this.splits++, 8);
		}
		return Math.min(2 * elapsed + ThreadLocalRandom.current().nextLong((2 * elapsed) << tries), MAX_SPLIT_DELAY);
	}

	private synchronized boolean isInTime(long delay) {
		return System.nanoTime() - this.askedAt + delay < PATIENCE_BEHIND_OTHERS;
	}

	private void tryAgain() {
		if (isOver()) {
			answer(notWanted(), null);
		}
		else {
			startRound();
		}
	}

	private synchronized Busy busy(String holder, Duration remaining) {
		return new Busy(holder, this.hinted ? Duration.ZERO : remaining, this.enqueue);
	}

	/**
	 * Return the answer for an owner that does not want the lock any more, or got it by
	 * an earlier question.
	 */
	private Busy notWanted() {
		return new Busy(this.request.owner(), Duration.ZERO, false);
	}

	/**
	 * Answer the question, and start a round for the questions that have come since.
	 */
	private void answer(@Nullable AcquireReply reply, @Nullable LockStoreException failure) {
		boolean over = isOver() || (failure != null && !(failure instanceof LockStoreUnavailableException));
		CompletableFuture<AcquireReply> asked;
		CompletableFuture<AcquireReply> next;
		synchronized (this) {
			asked = this.answer;
			next = this.nextAnswer;
			this.answer = null;
			this.nextAnswer = null;
			if (next != null && !over) {
				begin(next);
			}
		}
		if (reply instanceof Busy busy && busy.queued()) {
			this.quorum.owners().waits(this);
		}
		else if ((next == null || over) && !(reply instanceof Granted)
				&& !(failure instanceof LockStoreUnavailableException)) {
			this.quorum.owners().forget(this);
		}
		complete(asked, reply, failure);
		if (next != null && over) {
			complete(next, (failure != null) ? null : notWanted(), failure);
		}
		else if (next != null) {
			startRound();
		}
	}

	private static void complete(@Nullable CompletableFuture<AcquireReply> asked, @Nullable AcquireReply reply,
			@Nullable LockStoreException failure) {
		if (asked != null && reply != null) {
			asked.complete(reply);
		}
		else if (asked != null && failure != null) {
			asked.completeExceptionally(failure);
		}
	}

	/**
	 * A node says that it is the turn of the owner. The caller is told when a majority
	 * has said so, or soon after the first hint: the other nodes may not have the release
	 * yet.
	 */
	void hinted(int node) {
		boolean complete;
		synchronized (this) {
			this.hintedBy.set(node);
			int count = this.hintedBy.cardinality();
			complete = count >= this.quorum.majority();
			if (!complete && count > 1) {
				return;
			}
		}
		if (complete) {
			tellOfTurn();
		}
		else {
			this.quorum.timer().schedule(this::tellOfTurn, HINT_DELAY);
		}
	}

	private void tellOfTurn() {
		synchronized (this) {
			if (isOver() || this.hintedBy.isEmpty()) {
				return;
			}
			this.hintedBy.clear();
			if (this.answer != null) {
				// The nodes may have been asked before the lock became free
				this.hinted = true;
				return;
			}
		}
		this.quorum.listener().hinted(this.request.owner());
	}

	/**
	 * Send a command that may give the owner a vote or a place among the waiters, unless
	 * the owner has ended. The release must be the last command that a node gets for the
	 * owner, even if the node did not know a script and it has to be sent again.
	 */
	@Override
	public <T> CompletionStage<T> send(Supplier<CompletionStage<T>> command) {
		synchronized (this) {
			if (!this.ended) {
				return command.get();
			}
		}
		return CompletableFuture.failedStage(new NotAskedException(this.request.key()));
	}

	/**
	 * End the owner: it gives up, or releases the lock. Commands that are sent from now
	 * on reach the nodes after all commands of the owner.
	 */
	synchronized void end() {
		this.ended = true;
	}

	boolean isEnded() {
		return this.ended;
	}

	/**
	 * Return whether the owner does not want the lock (any more).
	 */
	private boolean isOver() {
		return this.ended || this.grantedToken != null;
	}

	/**
	 * Return the first of the granted fencing tokens, or null if the owner does not have
	 * the lock.
	 */
	@Nullable Long grantedToken() {
		return this.grantedToken;
	}

	/**
	 * Return the ticket of the owner, or null if it does not wait.
	 */
	synchronized @Nullable Long waitingTicket() {
		return (this.enqueue && !isOver()) ? this.ticket : null;
	}

	/**
	 * Note that the owner may have the lock for this time from now.
	 */
	void usedFor(Duration ttl) {
		long until = System.nanoTime() + ttl.toNanos();
		if (until - this.usedUntil > 0) {
			this.usedUntil = until;
		}
	}

	/**
	 * Return whether the lease of the owner has run out, and no question is open.
	 */
	synchronized boolean isExpired(long now) {
		return this.answer == null && now - this.usedUntil > 0;
	}

	/**
	 * The failure of a question that was not sent, because the owner had ended. There is
	 * no vote to withdraw. A needless release could overtake that of the caller, which
	 * would then seem to have lost the lock.
	 */
	private static final class NotAskedException extends LockStoreUnavailableException {

		NotAskedException(String key) {
			super("Lock '%s' was given up".formatted(key), null);
		}

	}

	/**
	 * One question to all nodes for their votes, with one block of fencing tokens. If it
	 * fails, every vote is withdrawn, including those that arrive later.
	 */
	private final class VotingRound extends Ballot<Vote> {

		private final long token;

		private final long ahead;

		private final boolean repeated;

		private final long startedAt = System.nanoTime();

		private boolean granted;

		/**
		 * Create a round.
		 * @param token the first of the proposed fencing tokens
		 * @param ahead by how many microseconds the last of them is ahead of the time
		 * @param repeated whether the owner was granted these tokens before
		 */
		VotingRound(long token, long ahead, boolean repeated) {
			super(QuorumOwner.this.quorum, QuorumOwner.this.quorum.votersWithRoom());
			this.token = token;
			this.ahead = ahead;
			this.repeated = repeated;
		}

		void start() {
			int inReach = 0;
			for (int i = 0; i < size(); i++) {
				inReach += isInReach(i) ? 1 : 0;
			}
			if (inReach < majority()) {
				// Votes that cannot count would only keep other owners out
				refused(this);
				return;
			}
			LeaseRequest asked = request();
			ScriptCall<?, Vote> question = scripts().acquire(asked, this.token, this.ahead, waitingTicket());
			ask((voter) -> voter.node().timeout(asked.ttl()), (voter) -> voter.vote(question, QuorumOwner.this));
		}

		private boolean isInReach(int number) {
			return !voter(number).isFartherThan(neededVote(number));
		}

		private long neededVote(int number) {
			return quorum().times().neededVote(voter(number).node().settings(), request().ttl());
		}

		@Override
		long toleratedSilence(int number) {
			return (elapsed() < ReplyTimes.longestRound(request().ttl())) ? neededVote(number) : Long.MIN_VALUE;
		}

		@Override
		String whyMissing(int number) {
			if (!isTimeUp() && isInReach(number)) {
				return "";
			}
			return "no reply in time; its round trip was %d ms, and %s allows %d ms".formatted(
					TimeUnit.NANOSECONDS.toMillis(voter(number).roundTrip()),
					quorum().times().limitOfVote(voter(number).node().settings(), request().ttl()),
					TimeUnit.NANOSECONDS.toMillis(neededVote(number)));
		}

		private NodeScripts scripts() {
			return quorum().scripts();
		}

		@Override
		boolean isDecided() {
			int votes = votes();
			if (votes >= majority()) {
				return true;
			}
			if (!isOutdated() && free() + missing() >= majority()) {
				// This round may still win, or one with higher tokens
				return false;
			}
			// Lost. Wait until it is clear whether others have the votes or too few nodes
			// answer
			return votes + missing() < majority() && (answers() >= majority() || answers() + missing() < majority());
		}

		@Override
		void conclude() {
			this.granted = votes() >= majority() && isValid();
		}

		@Override
		void ended() {
			if (this.granted) {
				QuorumOwner.this.granted(this.token);
				return;
			}
			for (int i = 0; i < size(); i++) {
				boolean missing = vote(i) == null && failure(i) == null;
				boolean refused = vote(i) instanceof Taken || vote(i) instanceof Outdated;
				boolean asked = !(failure(i) instanceof NotAskedException);
				// Nodes that answer soon may well refuse, too
				if (asked && !refused && (!missing || isTimeUp())) {
					withdraw(voter(i));
				}
			}
			refused(this);
		}

		/**
		 * A node that has answered late, or whose connection broke, may have voted in
		 * vain.
		 */
		@Override
		void answeredLate(NodeConnection voter, @Nullable Vote vote) {
			if (!this.granted && (vote == null || isGiven(vote))) {
				withdraw(voter);
			}
			else if (vote == null && isEnded() && !request().isMark()) {
				// The question may reach the node after the release, which took another
				// way
				voter.node().removeLater(scripts().release(request()));
			}
		}

		/**
		 * Withdraw a vote, unless it belongs to a lease that was granted earlier and may
		 * still be held. An owner that has ended leaves nothing behind. Only a mark
		 * always stays, as its success has happened.
		 */
		private void withdraw(NodeConnection voter) {
			if (request().isMark()) {
				return;
			}
			if (isEnded()) {
				voter.remove(scripts().release(request()));
			}
			else if (!this.repeated) {
				voter.remove(scripts().withdraw(QuorumOwner.this, this.token));
			}
		}

		@Override
		void nodeAnswered(NodeConnection voter, @Nullable Throwable failure) {
			voter.node().voted(failure);
		}

		private int votes() {
			int count = 0;
			for (int i = 0; i < size(); i++) {
				count += isGiven(vote(i)) ? 1 : 0;
			}
			return count;
		}

		/**
		 * Return whether an answer is a vote for these very tokens. A vote for earlier
		 * ones may be withdrawn at any time.
		 */
		private boolean isGiven(@Nullable Vote vote) {
			return vote instanceof Given given && given.token() == this.token;
		}

		long elapsed() {
			return System.nanoTime() - this.startedAt;
		}

		/**
		 * Return whether part of the lease is left, as the Redlock description demands.
		 */
		private boolean isValid() {
			long ttl = request().ttl().toNanos();
			return ttl - elapsed() - ttl / 100 - EXPIRY_PRECISION > 0;
		}

		/**
		 * Return whether no other owner has more votes, or as many and a lower token.
		 */
		boolean isAhead() {
			int own = votes();
			String owner = request().owner();
			Map<String, Integer> others = new HashMap<>();
			for (int i = 0; i < size(); i++) {
				if (vote(i) instanceof Taken taken) {
					others.merge(taken.holder(), 1, Integer::sum);
				}
			}
			return others.entrySet()
				.stream()
				.noneMatch((other) -> other.getValue() > own
						|| (other.getValue() == own && other.getKey().compareTo(owner) < 0));
		}

		/**
		 * Return whether a majority would vote for the owner if its tokens were higher.
		 */
		boolean isOutdated() {
			return count(Outdated.class) > 0 && free() >= majority();
		}

		/**
		 * Return the number of nodes on which no other owner has the lock or its turn.
		 */
		private int free() {
			return count(Given.class) + count(Outdated.class);
		}

		private int count(Class<? extends Vote> kind) {
			int count = 0;
			for (int i = 0; i < size(); i++) {
				count += kind.isInstance(vote(i)) ? 1 : 0;
			}
			return count;
		}

		/**
		 * Return the highest fencing token for which a node that refused has voted, or 0.
		 */
		long latestToken() {
			long latest = 0;
			for (int i = 0; i < size(); i++) {
				if (vote(i) instanceof Taken taken) {
					latest = Math.max(latest, taken.latestToken());
				}
				else if (vote(i) instanceof Outdated outdated) {
					latest = Math.max(latest, outdated.latestToken());
				}
			}
			return latest;
		}

		/**
		 * Return the holder of the lock on a majority of the nodes, or null.
		 */
		@Nullable String holder() {
			Map<String, Integer> counts = new HashMap<>();
			for (int i = 0; i < size(); i++) {
				if (vote(i) instanceof Taken taken && counts.merge(taken.holder(), 1, Integer::sum) >= majority()) {
					return taken.holder();
				}
			}
			return null;
		}

		/**
		 * Return the holder of the lock on some node, or an empty string.
		 */
		String anyHolder() {
			for (int i = 0; i < size(); i++) {
				if (vote(i) instanceof Taken taken) {
					return taken.holder();
				}
			}
			return "";
		}

		/**
		 * Return the time after which the lock is free on a majority of the nodes.
		 */
		Duration remaining() {
			Duration[] times = new Duration[size()];
			for (int i = 0; i < times.length; i++) {
				Vote vote = vote(i);
				if (vote instanceof Taken taken) {
					times[i] = taken.remaining();
				}
				else {
					times[i] = (vote != null) ? Duration.ZERO : LockSpec.MAX_DURATION;
				}
			}
			Arrays.sort(times);
			return times[majority() - 1];
		}

		/**
		 * Return why too few nodes have answered. If so many refuse permanently that the
		 * rest cannot form a majority, return their refusal.
		 */
		LockStoreException failure() {
			if (size() < majority()) {
				return quorum().tooFewVoters(size());
			}
			LockStoreException refusal = null;
			int refusals = 0;
			for (int i = 0; i < size(); i++) {
				if (failure(i) instanceof LockStoreException failure
						&& !(failure instanceof LockStoreUnavailableException)) {
					refusal = failure;
					refusals++;
				}
			}
			return (refusal != null && quorum().isImpossibleWithout(refusals)) ? refusal : quorum().notReached(this);
		}

	}

}
