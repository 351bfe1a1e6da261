package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;

import io.distributedlock.InvalidLockStoreException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;
import io.distributedlock.redis.internal.BackOff;
import io.distributedlock.redis.internal.Connections;
import io.distributedlock.redis.internal.EvictionPolicy;
import io.distributedlock.redis.internal.LettuceThreads;
import io.distributedlock.redis.internal.PublishCheck;
import io.distributedlock.redis.internal.RedisErrors;
import io.distributedlock.redis.internal.RedisKeys;
import io.distributedlock.redis.internal.Replies;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.netty.util.concurrent.EventExecutor;
import org.jspecify.annotations.Nullable;

import org.springframework.core.NestedExceptionUtils;

/**
 * One of the Redis servers of the quorum. This class connects to it, checks the server
 * behind each new connection, decides whether it may vote, and notices when it does not
 * reply. It also compares the clocks, and removes what was left on the node while it was
 * away.
 */
final class Node {

	private static final PrintableLog logger = PrintableLog.of(Node.class);

	/**
	 * Errors of servers that are part of a Cluster, or a Sentinel.
	 */
	private static final Pattern WRONG_KIND = Pattern
		.compile("^(CROSSSLOT|CLUSTERDOWN|MOVED|ASK|TRYAGAIN)\\b|unknown command");

	private static final int MAX_LEFTOVERS = 10_000;

	private final NodeSettings nodeSettings;

	private final RedlockSettings settings;

	private final RedisClient client;

	private final Quarantine quarantine;

	private final WallClock wallClock;

	private final Quorum quorum;

	private final Queue<Removal> leftovers = new ConcurrentLinkedQueue<>();

	private final AtomicInteger leftoverCount = new AtomicInteger();

	private final CompletableFuture<Void> firstAttempt = new CompletableFuture<>();

	private volatile @Nullable NodeConnection connection;

	private volatile @Nullable Throwable problem;

	/**
	 * The reply of the node to the last request for its vote, if that was an error.
	 */
	private volatile @Nullable String refusal;

	private volatile @Nullable Run lastRun;

	private volatile @Nullable Long lostAt;

	private volatile @Nullable Duration roundTrip;

	private volatile @Nullable Duration clockSkew;

	private volatile boolean warnedOfSkew;

	private volatile @Nullable Long heartbeatAskedAt;

	private final Warnings warnings = new Warnings();

	private final BackOff backOff = new BackOff(BackOff.LIMIT);

	private volatile boolean closed;

	Node(NodeSettings nodeSettings, RedlockSettings settings, RedisClient client, WallClock wallClock, Quorum quorum) {
		this.nodeSettings = nodeSettings;
		this.settings = settings;
		this.client = client;
		this.quarantine = new Quarantine(settings);
		this.wallClock = wallClock;
		this.quorum = quorum;
	}

	NodeSettings settings() {
		return this.nodeSettings;
	}

	RedisURI uri() {
		return RedisURI.builder(this.nodeSettings.uri())
			.withTimeout(this.quorum.times().handshake(this.nodeSettings))
			.build();
	}

	String address() {
		return this.nodeSettings.address();
	}

	/**
	 * Return a stage that ends when the node has told its time, or the first attempt to
	 * connect has failed.
	 */
	CompletionStage<Void> firstAttempt() {
		return this.firstAttempt;
	}

	/**
	 * Return the connection to the node, or null if there is none at present.
	 */
	@Nullable NodeConnection connection() {
		return this.connection;
	}

	/**
	 * Return the eviction policy of the node, if it reveals it.
	 */
	CompletionStage<EvictionPolicy> evictionPolicy() {
		NodeConnection current = connection();
		return (current != null) ? current.evictionPolicy() : CompletableFuture.completedStage(EvictionPolicy.UNKNOWN);
	}

	/**
	 * Return the connection to the node if it may vote, otherwise null.
	 */
	@Nullable NodeConnection voter(long now) {
		NodeConnection current = this.connection;
		return (current != null && current.isVoting(now)) ? current : null;
	}

	/**
	 * Return the nanoseconds to wait for the vote of the node on a lock.
	 */
	long timeout(Duration ttl) {
		return this.quorum.times().vote(this.nodeSettings, ttl);
	}

	/**
	 * Run the {@link PublishCheck} on the node.
	 */
	CompletionStage<?> checkPublishing(String channel) {
		NodeConnection current = this.connection;
		return (current != null) ? current.checkPublishing(this.quorum.scripts().keys(), channel)
				: CompletableFuture.failedStage(RedisErrors.notConnected(this.problem));
	}

	/**
	 * Note the result of a request for the vote of the node.
	 * @param failure the failure of the request, or null
	 */
	void voted(@Nullable Throwable failure) {
		if (failure == null) {
			if (this.refusal != null) {
				this.refusal = null;
			}
		}
		else if (failure.getCause() instanceof RedisCommandExecutionException error) {
			this.refusal = String.valueOf(error.getMessage());
		}
	}

	/**
	 * Connect, and repeat that until it succeeds.
	 */
	void connect() {
		if (this.closed) {
			return;
		}
		CompletionStage<StatefulRedisConnection<byte[], byte[]>> attempt = this.client
			.connectAsync(ByteArrayCodec.INSTANCE, uri());
		attempt.thenCompose((connected) -> Futures.attempt(() -> checkServer(connected)).whenComplete((_, failure) -> {
			if (failure != null) {
				Connections.close(connected);
			}
		})).whenComplete((_, failure) -> {
			if (failure != null) {
				connectFailed(failure);
			}
		});
	}

	/**
	 * Check the server behind a new connection before it may vote.
	 */
	private CompletionStage<Void> checkServer(StatefulRedisConnection<byte[], byte[]> connected) {
		// All requests are sent at once: the node may be far away
		CompletionStage<Void> loaded = this.quorum.scripts().load(connected.async());
		CompletionStage<Void> independent = refuseCluster(connected);
		warnOfEvictions(connected);
		CompletionStage<?> tried = this.quorum.scripts().tryTime(connected.async());
		CompletionStage<Description> described = describe(connected);
		described.thenAccept((server) -> warnIfUnsupported(tried, server));
		CompletionStage<Description> checked = LockTimer.SHARED.limit(
				loaded.thenCompose((_) -> independent).thenCompose((_) -> described).toCompletableFuture(),
				this.quorum.times().handshake(this.nodeSettings).toNanos());
		return checked.thenAccept((server) -> admit(connected, server.info(), server.ioThread()));
	}

	/**
	 * Ask for the description of the server. The callback is added before the command is
	 * sent, so that it runs on the I/O thread of the connection.
	 */
	private static CompletionStage<Description> describe(StatefulRedisConnection<byte[], byte[]> connected) {
		AsyncCommand<byte[], byte[], String> info = new AsyncCommand<>(new Command<>(CommandType.INFO,
				new StatusOutput<>(ByteArrayCodec.INSTANCE), new CommandArgs<>(ByteArrayCodec.INSTANCE).add("server")));
		CompletionStage<Description> described = info
			.thenApply((text) -> new Description(Replies.info(text), Objects.requireNonNull(LettuceThreads.current())));
		connected.dispatch(info);
		return described;
	}

	/**
	 * Refuse a server that is part of a Cluster, and one that keeps no keys. The reply to
	 * {@code INFO} depends on the kind and version of the server, but only a Cluster
	 * refuses a command for keys in different slots.
	 */
	private CompletionStage<Void> refuseCluster(StatefulRedisConnection<byte[], byte[]> connected) {
		RedisKeys keys = new RedisKeys(this.settings.keyPrefix());
		return connected.async().exists(keys.lock("a"), keys.lock("b")).handle((count, failure) -> {
			String message = (failure != null) ? String.valueOf(Futures.unwrap(failure).getMessage()) : "";
			if (WRONG_KIND.matcher(message).find()) {
				throw new InvalidLockStoreException(
						"The Redlock node %s is no independent Redis server: it replies '%s'.".formatted(address(),
								message),
						"Let each of 'distributed-lock.redlock.nodes' be a server of its own, no part of a Cluster and no "
								+ "Sentinel.");
			}
			return null;
		});
	}

	/**
	 * Warn once if the node may evict votes to make room for other keys. Such a node is
	 * still allowed to vote.
	 */
	private void warnOfEvictions(StatefulRedisConnection<byte[], byte[]> connected) {
		NodeConnection.evictionPolicy(connected).thenAccept((policy) -> {
			List<String> warnings = policy.warnings("Redlock node " + address());
			if (!warnings.isEmpty() && this.warnings.isFirst("evictions")) {
				warnings.forEach(logger::warn);
			}
		});
	}

	/**
	 * Warn once if the node cannot run the scripts, which other nodes would otherwise
	 * hide until one of them fails.
	 */
	private void warnIfUnsupported(CompletionStage<?> script, Description server) {
		script.whenComplete((_, failure) -> {
			if (failure != null && RedisErrors.isUnsupportedInScript(failure) && this.warnings.isFirst("scripts")) {
				logger.warn("Redlock node %s cannot keep locks: %s".formatted(address(),
						RedisErrors.withVersion(RedisErrors.translate(failure), server.info()).getMessage()));
			}
		});
	}

	private void admit(StatefulRedisConnection<byte[], byte[]> connected, Map<String, String> info,
			EventExecutor ioThread) {
		String runId = info.getOrDefault("run_id", "");
		if (runId.isEmpty()) {
			throw new InvalidLockStoreException(
					"The reply of the Redlock node %s to INFO has no 'run_id'.".formatted(address()),
					"Let each of 'distributed-lock.redlock.nodes' be a Redis server, and no proxy.");
		}
		Duration uptime = Duration.ofSeconds(Long.parseLong(info.getOrDefault("uptime_in_seconds", "0")));
		this.quorum.admit(this, runId);
		long now = System.nanoTime();
		Run run = run(runId, uptime, now);
		RestartGuard guard = this.settings.nodesPersistEveryWrite() ? null
				: new RestartGuard(connected, runId, this.quorum.scripts().voting(), () -> restarted(connected));
		NodeConnection admitted = new NodeConnection(this, connected, ioThread, run.votesFrom(), guard);
		connected.addListener(new RedisConnectionStateListener() {

			@Override
			public void onRedisDisconnected(RedisChannelHandler<?, ?> handler) {
				connectionLost(admitted);
			}

		});
		this.lastRun = run;
		this.backOff.reset();
		this.problem = null;
		this.refusal = null;
		this.heartbeatAskedAt = null;
		removeLeftovers(admitted);
		this.connection = admitted;
		if (!connected.isOpen()) {
			connectionLost(admitted);
			return;
		}
		logger.debug("Connected to Redlock node %s".formatted(address()));
		if (admitted.quarantine(now) > 0) {
			logger.info("Redlock node %s does not vote for %d s: it may have lost locks in a restart"
				.formatted(address(), Duration.ofNanos(admitted.quarantine(now)).toSeconds()));
		}
		heartbeat();
	}

	/**
	 * Return the run of the connected server: the same as before, or another one, which
	 * may have lost its votes.
	 */
	private Run run(String runId, Duration uptime, long now) {
		Run last = this.lastRun;
		if (last != null && last.id().equals(runId)) {
			return last;
		}
		Long lost = this.lostAt;
		Duration away = (last != null && lost != null) ? Duration.ofNanos(now - lost) : null;
		return new Run(runId, now + this.quarantine.remaining(uptime, away).toNanos());
	}

	private void restarted(StatefulRedisConnection<byte[], byte[]> connected) {
		NodeConnection current = this.connection;
		if (current != null && current.uses(connected)) {
			connectionLost(current);
		}
	}

	private void connectionLost(NodeConnection broken) {
		synchronized (this) {
			if (!broken.equals(this.connection)) {
				return;
			}
			this.connection = null;
			this.lostAt = System.nanoTime();
		}
		if (!this.closed) {
			broken.close();
			this.quorum.nodeLost(this);
			logger.debug("Lost the connection to Redlock node %s".formatted(address()));
			this.problem = null;
			this.quorum.timer().scheduleWithRetry(this::connect, this.backOff.pause());
		}
	}

	private void connectFailed(Throwable failure) {
		Throwable cause = NestedExceptionUtils.getMostSpecificCause(failure);
		this.problem = RedisErrors.latestReason(this.problem, cause);
		if (this.closed) {
			return;
		}
		logger.debug("Could not connect to Redlock node %s, trying again".formatted(address()), cause);
		this.quorum.timer().scheduleWithRetry(this::connect, this.backOff.pause());
		this.firstAttempt.completeExceptionally(RedisErrors.notConnected(cause));
	}

	/**
	 * Ask the node for its time, once every second. So a connection that has gone silent
	 * is noticed and closed, even if no lock needs it.
	 */
	void heartbeat() {
		NodeConnection current = this.connection;
		if (current != null && this.heartbeatAskedAt == null) {
			sendHeartbeat(current, System.nanoTime());
		}
	}

	private void sendHeartbeat(NodeConnection current, long askedAt) {
		CompletionStage<Void> read = readClock(current);
		// Only now, because a request that was never sent would block all further ones
		this.heartbeatAskedAt = askedAt;
		read.whenComplete((_, failure) -> {
			// An error reply also shows that the node is alive
			boolean replied = failure == null || Futures.unwrap(failure) instanceof RedisCommandExecutionException;
			if (replied && current.equals(this.connection)) {
				this.roundTrip = Duration.ofNanos(System.nanoTime() - askedAt);
				this.heartbeatAskedAt = null;
				removeLeftovers(current);
			}
			this.firstAttempt.complete(null);
		});
		current.checkRun();
	}

	/**
	 * Ask the node for its time. It is assumed to read its clock halfway between request
	 * and reply.
	 * @return a stage that ends when the time is known
	 */
	CompletionStage<Void> readClock(NodeConnection current) {
		long askedAt = System.nanoTime();
		long wallMicros = this.wallClock.micros();
		return current.time().thenAccept((time) -> {
			long half = (System.nanoTime() - askedAt) / 2;
			long seconds = Long.parseLong(Replies.text(time.get(0)));
			long nodeMicros = 1_000_000 * seconds + Long.parseLong(Replies.text(time.get(1)));
			checkSkew(Duration.of(nodeMicros - wallMicros - half / 1000, ChronoUnit.MICROS), half);
			this.quorum.timeReceived(this, nodeMicros - (askedAt + half) / 1000);
		});
	}

	/**
	 * Warn if the clocks differ too much. If such a clock is set while leases run, they
	 * end too early or too late.
	 * @param error by how many nanoseconds the reading may be wrong. If that can explain
	 * the excess, as after a pause, the reading is ignored
	 */
	private void checkSkew(Duration skew, long error) {
		boolean exceeded = skew.abs().compareTo(this.settings.maxClockSkew()) > 0;
		if (exceeded && skew.abs().minusNanos(error).compareTo(this.settings.maxClockSkew()) <= 0) {
			return;
		}
		this.clockSkew = skew;
		if (exceeded && !this.warnedOfSkew) {
			logger.warn(
					"The clock of Redlock node %s is %d ms %s that of this machine. Synchronize the clocks, one node at a time."
						.formatted(address(), skew.abs().toMillis(), skew.isNegative() ? "behind" : "ahead of"));
		}
		this.warnedOfSkew = exceeded;
	}

	/**
	 * Remove a leftover when the node is back. Nothing needs removing if the node has
	 * been away for the longest time to live, as everything on it has expired.
	 */
	void removeLater(Leftover leftover) {
		Long lost = this.lostAt;
		boolean connected = this.connection != null;
		if (connected || (lost != null && System.nanoTime() - lost < this.settings.maxTtl().toNanos())) {
			// The removal runs twice, as a command from the broken connection may arrive
			// after the first time
			plan(new Removal(leftover, 2));
		}
	}

	private void plan(Removal removal) {
		if (this.leftoverCount.incrementAndGet() > MAX_LEFTOVERS) {
			this.leftoverCount.decrementAndGet();
			return;
		}
		this.leftovers.add(removal);
	}

	private void removeLeftovers(NodeConnection current) {
		long now = System.nanoTime();
		// Empty the queue before sending: a removal that is queued again must wait for
		// the next heartbeat
		List<Removal> due = new ArrayList<>();
		for (Removal removal = this.leftovers.poll(); removal != null; removal = this.leftovers.poll()) {
			this.leftoverCount.decrementAndGet();
			if (!removal.leftover().isExpired(now)) {
				due.add(removal);
			}
		}
		due.forEach((removal) -> current.run(removal.leftover().laterRemoval()).whenComplete((_, failure) -> {
			if (failure != null) {
				plan(removal);
			}
			else if (removal.times() > 1) {
				plan(new Removal(removal.leftover(), removal.times() - 1));
			}
		}));
	}

	/**
	 * Return what is known of the node.
	 */
	NodeStatus status() {
		NodeConnection current = this.connection;
		long now = System.nanoTime();
		if (current == null) {
			Throwable failure = this.problem;
			return status(NodeStatus.State.DOWN, 0, (failure != null) ? whyNotConnected(failure) : "not connected");
		}
		long quarantine = current.quarantine(now);
		if (quarantine > 0) {
			return status(NodeStatus.State.QUARANTINED, quarantine,
					"restarted, votes in %d s".formatted(Duration.ofNanos(quarantine).toSeconds() + 1));
		}
		String refused = this.refusal;
		if (refused != null) {
			return status(NodeStatus.State.DOWN, 0, "refuses to vote: " + refused);
		}
		if (current.isOverloaded()) {
			return status(NodeStatus.State.SLOW, 0, "too many requests await its reply");
		}
		return isSlow(now) ? status(NodeStatus.State.SLOW, 0, "slow") : status(NodeStatus.State.UP, 0, null);
	}

	private String whyNotConnected(Throwable failure) {
		boolean mayLackTls = this.lastRun == null && !this.nodeSettings.uri().isSsl() && RedisErrors.isDropped(failure);
		return describe(failure) + (mayLackTls ? "; use 'rediss://' if the node accepts only TLS" : "");
	}

	static String describe(Throwable failure) {
		return (failure instanceof TimeoutException || failure instanceof RedisCommandTimeoutException)
				? "the handshake timed out; if the node is far away, raise 'distributed-lock.response-timeout' as in "
						+ "docs/reference/redis.md#redlock"
				: Futures.message(failure);
	}

	private boolean isSlow(long now) {
		Duration tooLong = Duration.ofNanos(timeout(this.settings.maxTtl()));
		Duration latest = this.roundTrip;
		Long asked = this.heartbeatAskedAt;
		return (latest != null && latest.compareTo(tooLong) > 0) || (asked != null && now - asked > tooLong.toNanos());
	}

	private NodeStatus status(NodeStatus.State state, long quarantine, @Nullable String why) {
		return new NodeStatus(address(), state, this.roundTrip, this.clockSkew, Duration.ofNanos(quarantine), why);
	}

	/**
	 * Close the node.
	 * @return a stage that ends when that is done
	 */
	CompletionStage<Void> close() {
		this.closed = true;
		return this.client.shutdownAsync(0, 1, TimeUnit.SECONDS);
	}

	@Override
	public String toString() {
		return address();
	}

	/**
	 * Run of the server, from its start to its end.
	 *
	 * @param id the unique id of the run
	 * @param votesFrom the time from which it may vote, in terms of
	 * {@link System#nanoTime()}
	 */
	private record Run(String id, long votesFrom) {

	}

	private record Removal(Leftover leftover, int times) {

	}

	/**
	 * The reply of a server to {@code INFO}, and the thread that has read it.
	 */
	private record Description(Map<String, String> info, EventExecutor ioThread) {
	}

}
