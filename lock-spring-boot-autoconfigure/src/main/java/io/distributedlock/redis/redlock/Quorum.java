package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

import io.distributedlock.InvalidLockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.redis.internal.Connections;
import io.distributedlock.redis.internal.FixedPubSubNodes;
import io.distributedlock.redis.internal.HintSubscription;
import io.distributedlock.redis.internal.LockClientResources;
import io.distributedlock.redis.internal.PubSubNodes;
import io.distributedlock.store.StoreListener;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisClient;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.resource.ClientResources;
import org.jspecify.annotations.Nullable;

/**
 * The nodes of a {@link RedlockLockStore}, from startup to shutdown. This class connects
 * to them, decides which of them may vote, and subscribes to their messages.
 */
final class Quorum {

	private static final Duration STOP_TIMEOUT = Duration.ofSeconds(1);

	private static final PrintableLog logger = PrintableLog.of(Quorum.class);

	private static final long HEARTBEAT = Duration.ofSeconds(1).toNanos();

	/**
	 * How long startup waits for the other nodes when a majority is there.
	 */
	private static final Duration START_DELAY = Duration.ofMillis(500);

	private static final long MAX_SHORTAGE_AGE = Duration.ofMillis(10).toNanos();

	private final RedlockSettings settings;

	private final WallClock wallClock;

	private final FencingTokens fencingTokens;

	private final StoreListener listener;

	private final NodeScripts scripts;

	private final LockTimer timer = new LockTimer("distributed-lock-redlock");

	private final BallotDeadlines deadlines = new BallotDeadlines(this.timer);

	private final ClientResources resources;

	private final ReplyTimes times;

	private final List<Node> nodes = new ArrayList<>();

	private final List<HintSubscription> subscriptions = new ArrayList<>();

	private final QuorumOwnerRegistry owners;

	private final ConcurrentMap<String, Node> byRunId = new ConcurrentHashMap<>();

	private final CompletableFuture<Void> started = new CompletableFuture<>();

	/**
	 * Whether to subscribe on each node that is connected.
	 */
	private volatile boolean listening;

	private volatile @Nullable CompletableFuture<Long> clockReading;

	private volatile @Nullable Shortage shortage;

	Quorum(List<NodeSettings> nodes, RedlockSettings settings, WallClock wallClock, Duration turn, String instance,
			StoreListener listener) {
		this.settings = settings;
		this.wallClock = wallClock;
		this.fencingTokens = new FencingTokens(wallClock, nodes.size());
		this.listener = listener;
		this.times = new ReplyTimes(settings, listener.responseTimeout());
		this.resources = LockClientResources.create(Optional.empty(), this.times.limits(), false);
		this.scripts = new NodeScripts(settings, turn, this.times::lag);
		this.owners = new QuorumOwnerRegistry(this, instance);
		nodes.forEach((node) -> add(node, this.scripts.channel(instance)));
	}

	private void add(NodeSettings nodeSettings, String channel) {
		int number = this.nodes.size();
		// The client does not reconnect by itself. The server behind a new connection may
		// have lost its votes, so it is checked first
		Node node = new Node(nodeSettings, this.settings, client(nodeSettings, false), this.wallClock, this);
		this.nodes.add(node);
		this.subscriptions.add(new HintSubscription("Redlock node " + nodeSettings, () -> subscriber(node), channel,
				new StoreListener() {

					@Override
					public void hinted(String message) {
						Quorum.this.owners.hinted(node, number, message);
					}

					@Override
					public void revoked(String owner) {
						Quorum.this.listener.revoked(owner);
					}

					@Override
					public void checkAll() {
						Quorum.this.listener.checkAll();
					}

					@Override
					public Duration responseTimeout() {
						return Quorum.this.listener.responseTimeout();
					}

				}));
		this.subscriptions.get(number).requirePublishing(() -> node.checkPublishing(channel));
	}

	private PubSubNodes subscriber(Node node) {
		RedisClient client = client(node.settings(), true);
		return new FixedPubSubNodes(List.of(() -> client.connectPubSubAsync(StringCodec.UTF8, node.uri())),
				() -> Connections.shutDown(client));
	}

	private RedisClient client(NodeSettings node, boolean reconnects) {
		RedisClient client = RedisClient.create(this.resources);
		client.setOptions(ClientOptions.builder()
			.autoReconnect(reconnects)
			.disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS)
			.socketOptions(SocketOptions.builder().connectTimeout(this.settings.connectTimeout(node)).build())
			.sslOptions(node.sslOptions())
			// Lettuce times no command out, as each request has its own timeout
			.timeoutOptions(TimeoutOptions.create())
			.build());
		return client;
	}

	/**
	 * Connect to all nodes.
	 * @return a stage that ends when all nodes that can be reached are connected
	 */
	CompletionStage<Void> start() {
		this.nodes.forEach(Node::connect);
		this.timer.scheduleWithRetry(this::heartbeat, HEARTBEAT);
		List<CompletableFuture<Void>> attempts = this.nodes.stream()
			.map((node) -> node.firstAttempt().toCompletableFuture())
			.toList();
		CompletionStage<Void> all = Futures.allOf(attempts.stream());
		all.whenComplete((_, failure) -> endStart(attempts));
		return this.started;
	}

	private void endStart(List<CompletableFuture<Void>> attempts) {
		InvalidLockStoreException invalid = attempts.stream()
			.filter(CompletableFuture::isCompletedExceptionally)
			.map((attempt) -> FutureWaits.join(attempt.handle((_, failure) -> failure)))
			.map(Futures::unwrap)
			.filter(InvalidLockStoreException.class::isInstance)
			.map(InvalidLockStoreException.class::cast)
			.findFirst()
			.orElse(null);
		if (invalid != null) {
			this.started.completeExceptionally(invalid);
		}
		else if (connected().size() < majority()) {
			this.started.completeExceptionally(notReached(connected().size(), "connected", Map.of()));
		}
		else {
			this.started.complete(null);
		}
	}

	private void heartbeat() {
		this.nodes.forEach(Node::heartbeat);
		if (this.listening) {
			subscribe();
		}
		this.timer.scheduleWithRetry(this::heartbeat, HEARTBEAT);
	}

	/**
	 * Admit a node, unless another node is the same server.
	 * @param runId the unique id of the run of its server
	 */
	void admit(Node node, String runId) {
		Node other = this.byRunId.putIfAbsent(runId, node);
		if (other != null && !other.equals(node)) {
			throw new InvalidLockStoreException(
					"The Redlock nodes %s and %s are the same Redis server, whose vote would count twice.".formatted(
							other, node),
					"Let each of 'distributed-lock.redlock.nodes' be a server of its own.");
		}
	}

	/**
	 * Note the time of a node, and the round trip that was measured with it.
	 * @param ahead by how many microseconds its clock is ahead of our monotonic one
	 */
	void timeReceived(Node node, long ahead) {
		connected().stream()
			.mapToLong(NodeConnection::roundTrip)
			.filter((time) -> time > 0)
			.sorted()
			.skip(majority() - 1L)
			.findFirst()
			.ifPresent(this.times::setRoundTrip);
		this.fencingTokens.read(this.nodes.indexOf(node), ahead);
		// A majority is enough to begin with; the others have a moment to join
		if (!this.started.isDone() && this.fencingTokens.now() != null) {
			this.timer.schedule(() -> this.started.complete(null), START_DELAY.toNanos());
		}
	}

	void nodeLost(Node node) {
		this.byRunId.values().removeIf(node::equals);
		// Open the subscription again, as it may not have noticed that the node has gone
		this.subscriptions.get(this.nodes.indexOf(node)).openAgain();
	}

	/**
	 * Subscribe to the messages of all nodes, now or when they are connected.
	 */
	void listen() {
		this.listening = true;
		subscribe();
	}

	private void subscribe() {
		for (int i = 0; i < this.nodes.size(); i++) {
			if (this.nodes.get(i).connection() != null) {
				this.subscriptions.get(i).open();
			}
		}
	}

	void verifyListening() {
		this.subscriptions.forEach(HintSubscription::verify);
	}

	/**
	 * Return whether a majority of the nodes can tell this instance of its turns.
	 */
	boolean isListening() {
		int active = 0;
		for (HintSubscription subscription : this.subscriptions) {
			active += subscription.isActive() ? 1 : 0;
		}
		return active >= majority();
	}

	FencingTokens fencingTokens() {
		return this.fencingTokens;
	}

	ReplyTimes times() {
		return this.times;
	}

	StoreListener listener() {
		return this.listener;
	}

	NodeScripts scripts() {
		return this.scripts;
	}

	QuorumOwnerRegistry owners() {
		return this.owners;
	}

	LockTimer timer() {
		return this.timer;
	}

	BallotDeadlines deadlines() {
		return this.deadlines;
	}

	List<Node> nodes() {
		return this.nodes;
	}

	int majority() {
		return this.nodes.size() / 2 + 1;
	}

	/**
	 * Return whether a majority is impossible if this many nodes fail.
	 */
	boolean isImpossibleWithout(int count) {
		return this.nodes.size() - count < majority();
	}

	/**
	 * Return the connections to the nodes that may vote now.
	 */
	List<NodeConnection> voters() {
		long now = System.nanoTime();
		List<NodeConnection> voters = new ArrayList<>(this.nodes.size());
		for (Node node : this.nodes) {
			NodeConnection voter = node.voter(now);
			if (voter != null) {
				voters.add(voter);
			}
		}
		return voters;
	}

	/**
	 * Return the voters that are not overloaded.
	 */
	List<NodeConnection> votersWithRoom() {
		List<NodeConnection> voters = voters();
		voters.removeIf(NodeConnection::isOverloaded);
		return voters;
	}

	/**
	 * Return the connections to all nodes that reply.
	 */
	List<NodeConnection> connected() {
		return this.nodes.stream().map(Node::connection).filter(Objects::nonNull).toList();
	}

	/**
	 * Ask the nodes for their time, which is not known after a suspension of this
	 * machine.
	 * @return the time by the clocks of the nodes, in microseconds
	 */
	CompletionStage<Long> readClocks() {
		CompletableFuture<Long> underWay = this.clockReading;
		if (underWay != null && !underWay.isDone()) {
			return underWay;
		}
		List<NodeConnection> voters = voters();
		if (voters.size() < majority()) {
			return CompletableFuture.failedStage(notReached(voters.size(), "can vote", Map.of()));
		}
		CompletableFuture<Long> result = new CompletableFuture<>();
		this.clockReading = result;
		voters.forEach((voter) -> voter.node().readClock(voter).thenRun(() -> {
			Long now = this.fencingTokens.now();
			if (now != null) {
				result.complete(now);
			}
		}));
		this.timer.schedule(() -> result.completeExceptionally(notReached(0, "told their time", Map.of())),
				this.times.patience());
		return result;
	}

	/**
	 * Return the exception for a ballot that could not begin. In an outage, thousands of
	 * owners repeat their requests, so they share one exception for a moment.
	 */
	LockStoreUnavailableException tooFewVoters(int voters) {
		long now = System.nanoTime();
		Shortage known = this.shortage;
		if (known == null || now - known.foundAt() > MAX_SHORTAGE_AGE) {
			known = new Shortage(notReached(voters, "can vote", Map.of()), now);
			this.shortage = known;
		}
		return known.failure();
	}

	/**
	 * Return the exception that says why a ballot had no majority.
	 */
	LockStoreUnavailableException notReached(Ballot<?> ballot) {
		Map<Node, String> reasons = new HashMap<>();
		for (int i = 0; i < ballot.size(); i++) {
			Throwable failure = ballot.failure(i);
			if (failure != null) {
				reasons.put(ballot.voter(i).node(), Futures.message(failure));
			}
			else {
				reasons.put(ballot.voter(i).node(), (ballot.vote(i) != null) ? "" : ballot.whyMissing(i));
			}
		}
		int replies = ballot.replyCount();
		if (replies < majority()) {
			return notReached(replies, "replied", reasons);
		}
		return notReached("%d of %d nodes replied but disagree, and %d must agree".formatted(replies, this.nodes.size(),
				majority()), reasons);
	}

	private LockStoreUnavailableException notReached(int count, String did, Map<Node, String> asked) {
		return notReached("%d of %d nodes %s and %d are needed".formatted(count, this.nodes.size(), did, majority()),
				asked);
	}

	/**
	 * Return the exception that says why there is no majority.
	 * @param asked what went wrong with the nodes that were asked
	 */
	private LockStoreUnavailableException notReached(String summary, Map<Node, String> asked) {
		String reasons = this.nodes.stream()
			.map((node) -> reason(node, asked.get(node)))
			.filter((reason) -> !reason.isEmpty())
			.collect(Collectors.joining(", "));
		return new LockStoreUnavailableException("quorum not reached, %s (%s)".formatted(summary, reasons), null);
	}

	private static String reason(Node node, @Nullable String asked) {
		String reason = (asked != null) ? asked : node.status().problem();
		return (reason == null || reason.isEmpty()) ? "" : "%s: %s".formatted(node, reason);
	}

	void stop() {
		this.timer.stop();
		Connections.closeAll(this::closeClients, Duration.ZERO);
	}

	private void closeClients() {
		this.subscriptions.forEach(HintSubscription::close);
		CompletableFuture<Void> closed = Futures.allOf(this.nodes.stream().map(Node::close));
		try {
			FutureWaits.get(closed, STOP_TIMEOUT.toNanos());
		}
		catch (TimeoutException | ExecutionException ex) {
			logger.debug("Not all Redlock nodes were closed properly", ex);
		}
		catch (InterruptedException _) {
			Thread.currentThread().interrupt();
		}
		this.resources.shutdown(0, STOP_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS)
			.awaitUninterruptibly(STOP_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
	}

	private record Shortage(LockStoreUnavailableException failure, long foundAt) {

	}

}
