package io.distributedlock.redis.redlock;

import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.internal.Futures;
import org.jspecify.annotations.Nullable;

/**
 * One request that is sent to several nodes at once. It ends as soon as the replies
 * decide its result, or when the time is up. Later replies do not count.
 *
 * @param <V> the type of a reply
 */
abstract class Ballot<V> {

	private final Quorum quorum;

	private final List<NodeConnection> asked;

	/**
	 * The reply of each node, its exception, or null.
	 */
	private final @Nullable Object[] replies;

	/**
	 * The deadline of each node.
	 */
	private final long[] deadlines;

	private long askedAt;

	private int missing;

	private boolean allAsked;

	private boolean timeUp;

	private boolean over;

	private volatile long deadline;

	Ballot(Quorum quorum, List<NodeConnection> asked) {
		this.quorum = quorum;
		this.asked = asked;
		this.replies = new @Nullable Object[asked.size()];
		this.deadlines = new long[asked.size()];
		this.missing = asked.size();
	}

	/**
	 * Run a script on the nodes, with the same timeout for each.
	 */
	final void ask(long timeout, ScriptCall<?, V> call) {
		ask((voter) -> timeout, (voter) -> voter.run(call));
	}

	/**
	 * Ask the nodes. The ballot may end before this method returns, but not before all
	 * nodes have been asked: the next command must not overtake the request on its way to
	 * a node.
	 * @param timeout returns the nanoseconds to wait for a node
	 */
	final void ask(ToLongFunction<NodeConnection> timeout, Function<NodeConnection, CompletionStage<V>> request) {
		long now = System.nanoTime();
		for (int i = 0; i < this.asked.size(); i++) {
			int number = i;
			request.apply(this.asked.get(i))
				.whenComplete(
						(reply, failure) -> replyReceived(number, (failure != null) ? Futures.unwrap(failure) : reply));
		}
		// The deadlines are computed after the requests are sent, so that the nodes need
		// not wait for that
		this.askedAt = now;
		this.deadline = now;
		for (int i = 0; i < this.deadlines.length; i++) {
			this.deadlines[i] = now + timeout.applyAsLong(this.asked.get(i));
			if (i == 0 || this.deadlines[i] - this.deadline < 0) {
				this.deadline = this.deadlines[i];
			}
		}
		this.quorum.deadlines().watch(this);
		boolean ends;
		synchronized (this) {
			this.allAsked = true;
			ends = endIfPossible();
		}
		if (ends) {
			endedInTime();
		}
	}

	private void replyReceived(int number, Object reply) {
		nodeReplied(this.asked.get(number), (reply instanceof Throwable failure) ? failure : null);
		boolean late;
		boolean ends = false;
		synchronized (this) {
			late = this.over;
			if (!late) {
				this.replies[number] = reply;
				this.missing--;
				ends = endIfPossible();
			}
		}
		if (ends) {
			endedInTime();
		}
		else if (late) {
			repliedLate(this.asked.get(number), asVote(reply));
		}
	}

	private boolean endIfPossible() {
		boolean ends = !this.over && this.allAsked && (this.missing == 0 || this.timeUp || isDecided());
		if (ends) {
			this.over = true;
			conclude();
		}
		return ends;
	}

	private void endedInTime() {
		this.quorum.deadlines().forget(this);
		ended();
	}

	/**
	 * Extend or end the ballot. Called when the {@link #deadline()} has passed.
	 */
	final void timeIsUp() {
		boolean ends;
		synchronized (this) {
			long now = System.nanoTime();
			// While a majority is expected, extend the wait by a quarter of the time so
			// far. That keeps short limits precise, and long waits need few checks
			long latest = expectsMajority(now) ? now + (now - this.askedAt) / 4 : latestDeadline();
			boolean goesOn = !this.over && latest - this.deadline > 0;
			if (goesOn) {
				this.deadline = latest;
				this.quorum.deadlines().watch(this);
			}
			this.timeUp = !this.over && !goesOn;
			ends = endIfPossible();
		}
		if (ends) {
			ended();
		}
	}

	/**
	 * Return whether no majority has replied yet, but one is expected to. A node that
	 * keeps replying to earlier requests is busy, not hung, so the ballot waits for it.
	 * Repeating the request would keep that node busy for ever.
	 */
	private boolean expectsMajority(long now) {
		int expected = replyCount();
		if (expected >= majority()) {
			return false;
		}
		for (int i = 0; i < size(); i++) {
			long silence = Math.min(now - this.askedAt, now - voter(i).repliedAt());
			if (this.replies[i] == null && silence < toleratedSilence(i)) {
				expected++;
			}
		}
		return expected >= majority();
	}

	/**
	 * Return for how many nanoseconds a node that is needed for a majority may be silent.
	 */
	long toleratedSilence(int number) {
		return this.deadlines[number] - this.askedAt;
	}

	/**
	 * Return why the reply of a node is missing, or an empty string if it is not to
	 * blame.
	 */
	String whyMissing(int number) {
		return "no reply in time";
	}

	/**
	 * Return the last deadline of the nodes that have not replied yet.
	 */
	private long latestDeadline() {
		long latest = this.deadline;
		for (int i = 0; i < this.deadlines.length; i++) {
			if (this.replies[i] == null && this.deadlines[i] - latest > 0) {
				latest = this.deadlines[i];
			}
		}
		return latest;
	}

	/**
	 * Return when the time is up, in terms of {@link System#nanoTime()}.
	 */
	final long deadline() {
		return this.deadline;
	}

	/**
	 * Return whether the missing replies cannot change the result.
	 */
	abstract boolean isDecided();

	/**
	 * Decide the result, before any late reply is handled. The replies do not change any
	 * more.
	 */
	void conclude() {
		// Most ballots decide in ended()
	}

	/**
	 * Act on the result.
	 */
	abstract void ended();

	/**
	 * Handle any reply of a node, in time or not.
	 * @param failure the failure of the request, or null
	 */
	void nodeReplied(NodeConnection voter, @Nullable Throwable failure) {
		// Most ballots need only the result
	}

	/**
	 * Handle a reply that came too late.
	 * @param vote the reply, or null if it was a failure
	 */
	void repliedLate(NodeConnection voter, @Nullable V vote) {
		// Most requests need nothing more
	}

	/**
	 * Return whether the ballot has ended because the time was up.
	 */
	final boolean isTimeUp() {
		return this.timeUp;
	}

	final Quorum quorum() {
		return this.quorum;
	}

	final int majority() {
		return this.quorum.majority();
	}

	final int size() {
		return this.asked.size();
	}

	final boolean asks(NodeConnection node) {
		return this.asked.contains(node);
	}

	final int missing() {
		return this.missing;
	}

	/**
	 * Return the number of nodes that have replied without a failure.
	 */
	final int replyCount() {
		return count((vote) -> true);
	}

	/**
	 * Return the number of replies that are no failures and meet a condition.
	 */
	final int count(Predicate<V> condition) {
		int count = 0;
		for (int i = 0; i < size(); i++) {
			V vote = vote(i);
			count += (vote != null && condition.test(vote)) ? 1 : 0;
		}
		return count;
	}

	/**
	 * Return the replies that are no failures, in the order of the nodes.
	 */
	final Stream<V> replies() {
		return IntStream.range(0, size()).boxed().flatMap((i) -> Stream.ofNullable(vote(i)));
	}

	final NodeConnection voter(int number) {
		return this.asked.get(number);
	}

	/**
	 * Return the reply of a node, or null if there is none or the request failed.
	 */
	final @Nullable V vote(int number) {
		return asVote(this.replies[number]);
	}

	@SuppressWarnings("unchecked")
	private @Nullable V asVote(@Nullable Object reply) {
		return (reply instanceof Throwable) ? null : (V) reply;
	}

	/**
	 * Return the failure of the request to a node, or null.
	 */
	final @Nullable Throwable failure(int number) {
		return (this.replies[number] instanceof Throwable failure) ? failure : null;
	}

}
