package io.distributedlock.redis.internal;

import java.net.SocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.DaemonThreads;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.store.StoreListener;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.core.NestedExceptionUtils;

/**
 * Subscription of this instance to its channel, which is the same for all locks. It
 * connects when it is first needed: an instance that never waits has no such connection.
 * <p>
 * An owner ID means that it is the turn of this owner, {@code revoked <owner ID>} that
 * its lock was taken by force. Both are only reasons to ask Redis.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class HintSubscription {

	private enum State {

		IDLE, OPENING, OPEN, FORBIDDEN, CLOSED

	}

	private static final Log logger = LogFactory.getLog(HintSubscription.class);

	/**
	 * Start of the message for the holder of a lock that was released by force. Its owner
	 * ID follows.
	 */
	public static final String REVOKED = "revoked ";

	/**
	 * How many round trips a subscription may take, including its handshake. After the
	 * time for them, the subscription opens with the nodes that have replied.
	 */
	private static final int ROUND_TRIPS = 5;

	private static final int FAILURES_BEFORE_WARNING = 3;

	private final String server;

	private final Supplier<PubSubNodes> connector;

	private final String channel;

	private final StoreListener listener;

	private final Messages messages = new Messages();

	private final Reconnections reconnections = new Reconnections();

	private final AtomicReference<State> state = new AtomicReference<>(State.IDLE);

	private final Set<StatefulRedisPubSubConnection<String, String>> subscribed = ConcurrentHashMap.newKeySet();

	private final AtomicBoolean retrying = new AtomicBoolean();

	/**
	 * Whether the connections lead to a former primary.
	 */
	private volatile boolean outdated;

	/**
	 * The wait of the latest attempt for the replies to {@code SUBSCRIBE}.
	 */
	private volatile CompletableFuture<Void> opening = new CompletableFuture<>();

	private volatile boolean retriesAttempts;

	private final AtomicBoolean permissionReported = new AtomicBoolean();

	private volatile @Nullable Supplier<CompletionStage<?>> publisher;

	/**
	 * The failures in a row to subscribe although Redis ran scripts.
	 */
	private final AtomicInteger failures = new AtomicInteger();

	private volatile @Nullable PubSubNodes nodes;

	private volatile @Nullable Long failedAt;

	private volatile @Nullable Long verifiedAt;

	/**
	 * Create a subscription that is not open yet.
	 * @param server the name of the server in log messages
	 * @param connector returns the nodes; may block
	 * @param channel the name of the channel of this instance
	 * @param listener receives the messages
	 */
	public HintSubscription(String server, Supplier<PubSubNodes> connector, String channel, StoreListener listener) {
		this.server = server;
		this.connector = connector;
		this.channel = channel;
		this.listener = listener;
	}

	/**
	 * Subscribe only if scripts can publish. Some servers let only clients do so.
	 * @param publisher runs a script that publishes an empty message on the channel
	 */
	public void requirePublishing(Supplier<CompletionStage<?>> publisher) {
		this.publisher = publisher;
	}

	/**
	 * Repeat a failed attempt to open the subscription after a pause. Otherwise it takes
	 * another call of {@link #open()}, which a holder makes only when it renews.
	 */
	public void retryFailedAttempts() {
		this.retriesAttempts = true;
	}

	/**
	 * Return whether messages arrive at present.
	 * @return whether the subscription is open
	 */
	public boolean isActive() {
		return this.state.get() == State.OPEN && isSubscribed();
	}

	/**
	 * Return whether messages will never arrive, because Redis does not allow it.
	 * @return whether the Redis user lacks the permission
	 */
	public boolean isForbidden() {
		return this.state.get() == State.FORBIDDEN;
	}

	private boolean isSubscribed() {
		return this.subscribed.stream().anyMatch(StatefulRedisPubSubConnection::isOpen);
	}

	/**
	 * Open the subscription in the background, unless it is open or forbidden.
	 */
	public void open() {
		Long failed = this.failedAt;
		boolean wait = failed != null && System.nanoTime() - failed < BackOff.LIMIT.toNanos();
		if (!wait) {
			connectIf(State.IDLE);
		}
	}

	/**
	 * Replace the connections in the background, unless the subscription was never
	 * needed. An attempt that is under way is cancelled, as a former primary may never
	 * reply.
	 */
	public void openAgain() {
		this.outdated = true;
		this.opening.cancel(false);
		connectIf(State.OPEN);
		if (this.failedAt != null) {
			connectIf(State.IDLE);
		}
	}

	private void connectIf(State expected) {
		if (this.state.compareAndSet(expected, State.OPENING)) {
			inBackground(this::connect);
		}
	}

	/**
	 * Run a task that opens connections, which may block.
	 */
	private static void inBackground(Runnable task) {
		DaemonThreads.create("distributed-lock-subscribe", task).start();
	}

	/**
	 * Check whether the connections are alive. Redis may have silently forgotten them,
	 * and a client that only listens does not notice.
	 */
	public void verify() {
		Long verified = this.verifiedAt;
		long now = System.nanoTime();
		if (verified == null || now - verified >= BackOff.LIMIT.toNanos()) {
			this.verifiedAt = now;
			ping();
		}
	}

	/**
	 * Send a request on each connection. An error is a reply, too. Without any,
	 * {@link SilenceHandler} closes the connection.
	 * @return a stage that ends when all requests have, and never fails
	 */
	public CompletionStage<Void> ping() {
		return Futures.allOf(
				this.subscribed.stream().map((connection) -> connection.async().ping().exceptionally((failure) -> "")));
	}

	/**
	 * Subscribe later to the nodes that are missing, and repeat that until none is.
	 */
	private void retryLater() {
		if (this.state.get() != State.CLOSED && this.retrying.compareAndSet(false, true)) {
			LockTimer.SHARED.schedule(() -> inBackground(this::retry), BackOff.LIMIT.toNanos());
		}
	}

	private void retry() {
		this.retrying.set(false);
		PubSubNodes connected = this.nodes;
		if (connected != null) {
			List<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connections = connected.connections();
			if (!connections.stream().allMatch(this::hasSubscribed)) {
				subscribe(connections).whenComplete((ignored, failure) -> retryLater());
			}
		}
		else if (this.retriesAttempts) {
			connectIf(State.IDLE);
		}
	}

	private boolean hasSubscribed(CompletionStage<StatefulRedisPubSubConnection<String, String>> connection) {
		return connection.thenApply(this.subscribed::contains)
			.exceptionally((failure) -> false)
			.toCompletableFuture()
			.getNow(false);
	}

	private void connect() {
		this.outdated = false;
		closeNodes();
		boolean published = false;
		try {
			Supplier<CompletionStage<?>> script = this.publisher;
			if (script != null) {
				published = canPublish(script);
			}
			PubSubNodes connected = this.connector.get();
			this.nodes = connected;
			connected.onChange(this::subscribeToNewNodes);
			this.opening = subscribe(connected.connections()).toCompletableFuture();
			if (this.outdated) {
				this.opening.cancel(false);
			}
			this.opening.get();
			if (this.state.compareAndSet(State.OPENING, State.OPEN)) {
				this.failures.set(0);
				this.listener.checkAll();
				retryLater();
			}
			else {
				closeNodes();
			}
		}
		catch (RuntimeException | ExecutionException ex) {
			failed(ex, published && !this.outdated);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			failed(ex, false);
		}
		if (this.outdated) {
			connectIf(State.OPEN);
			connectIf(State.IDLE);
		}
	}

	/**
	 * Return true if a script has published, and false if its server is unavailable:
	 * other nodes of a Cluster may work.
	 * @throws ExecutionException if the script may not publish
	 */
	private boolean canPublish(Supplier<CompletionStage<?>> script) throws InterruptedException, ExecutionException {
		try {
			LockTimer.SHARED.limit(script.get().toCompletableFuture(), timeout()).get();
			return true;
		}
		catch (ExecutionException ex) {
			if (RedisErrors.isForbidden(NestedExceptionUtils.getMostSpecificCause(ex))) {
				throw ex;
			}
			return false;
		}
	}

	private long timeout() {
		return ROUND_TRIPS * new TimeLimits(this.listener.responseTimeout()).reply().toNanos();
	}

	private void failed(Exception failure, boolean published) {
		closeNodes();
		this.failedAt = System.nanoTime();
		Throwable cause = NestedExceptionUtils.getMostSpecificCause(failure);
		if (!RedisErrors.isForbidden(cause)) {
			logger.debug("Could not subscribe to '%s' on %s, trying again later".formatted(this.channel, this.server),
					cause);
			// Warn if subscribing keeps failing although scripts run, because some
			// proxies refuse a command by closing the connection
			if (published && this.failures.incrementAndGet() == FAILURES_BEFORE_WARNING) {
				warnOfPolling(cause, "If a proxy does not support SUBSCRIBE, connect without it.");
			}
			this.state.compareAndSet(State.OPENING, State.IDLE);
			// Such a proxy gets further attempts only when a caller needs messages
			if (!published || this.failures.get() < FAILURES_BEFORE_WARNING) {
				retryLater();
			}
		}
		else if (this.state.compareAndSet(State.OPENING, State.FORBIDDEN)) {
			warnOfMissingPermission(cause);
		}
	}

	private void warnOfMissingPermission(Throwable cause) {
		if (this.permissionReported.compareAndSet(false, true)) {
			// Advise the pattern of all channels, because the name of this one changes
			// with each start, and scripts publish to those of other instances
			String allChannels = this.channel.replaceFirst("^(.*(?:grants|hints):).*", "$1*");
			warnOfPolling(cause, "Allow the Redis user to SUBSCRIBE and PUBLISH on '%s'.".formatted(allChannels));
		}
	}

	private void warnOfPolling(Throwable cause, String advice) {
		logger.warn(("Waiters poll for their locks, which is slower and costs more commands, and holders learn of a "
				+ "forced release only when they renew, because %s refused: %s. %s")
			.formatted(this.server, RedisErrors.withoutFullStop(cause.getMessage()), advice));
	}

	/**
	 * Subscribe to all nodes that are missing. One node that can be reached is enough,
	 * and the others are subscribed as soon as they can be reached.
	 */
	private CompletionStage<Void> subscribe(
			List<CompletionStage<StatefulRedisPubSubConnection<String, String>>> connections) {
		CompletableFuture<Void> complete = Futures.allOf(connections.stream()
			.map((connection) -> LockTimer.SHARED
				.limit(connection.thenCompose(this::subscribe).toCompletableFuture().copy(), timeout())));
		return complete
			.exceptionallyCompose((failure) -> isSubscribed() ? CompletableFuture.completedStage(null) : complete);
	}

	/**
	 * Subscribe to a node, if publishing there is allowed, too: the scripts need it.
	 */
	private CompletionStage<Void> subscribe(StatefulRedisPubSubConnection<String, String> connection) {
		if (this.subscribed.contains(connection)) {
			return CompletableFuture.completedStage(null);
		}
		// Remove the listeners first, so that none is added twice after a failed attempt
		connection.removeListener(this.messages);
		connection.addListener(this.messages);
		connection.removeListener(this.reconnections);
		connection.addListener(this.reconnections);
		return connection.async()
			.publish(this.channel, "")
			.exceptionallyCompose((failure) -> RedisErrors.isForbidden(failure) ? CompletableFuture.failedStage(failure)
					: CompletableFuture.completedStage(0L))
			.thenCompose((receivers) -> connection.async().subscribe(this.channel))
			.thenRun(() -> this.subscribed.add(connection));
	}

	/**
	 * Repeat the subscription of a connection that has come back, to learn whether it
	 * holds. Lettuce tries only once, and only logs a refusal, such as {@code BUSY}.
	 */
	private void confirm(StatefulRedisPubSubConnection<String, String> connection) {
		connection.async().subscribe(this.channel).whenComplete((ignored, failure) -> {
			// A connection that was lost again is confirmed when it is back
			if (failure != null && connection.isOpen() && this.subscribed.remove(connection)) {
				if (RedisErrors.isForbidden(failure)) {
					warnOfMissingPermission(failure);
				}
				retryLater();
			}
		});
	}

	private void subscribeToNewNodes() {
		PubSubNodes connected = this.nodes;
		if (connected != null && this.state.get() != State.CLOSED) {
			this.subscribed.removeIf((connection) -> !connection.isOpen());
			retryLater();
			subscribe(connected.connections()).whenComplete((ignored, failure) -> this.listener.checkAll());
		}
	}

	/**
	 * Close the subscription for good. May take a moment.
	 */
	public void close() {
		this.state.set(State.CLOSED);
		closeNodes();
	}

	private void closeNodes() {
		PubSubNodes connected = this.nodes;
		this.nodes = null;
		this.subscribed.clear();
		if (connected != null) {
			connected.close();
		}
	}

	/**
	 * Confirms the subscription of each connection that has come back.
	 */
	private final class Reconnections implements RedisConnectionStateListener {

		@Override
		public void onRedisConnected(RedisChannelHandler<?, ?> connection, SocketAddress address) {
			HintSubscription.this.subscribed.stream()
				.filter(connection::equals)
				.forEach(HintSubscription.this::confirm);
		}

	}

	/**
	 * Receives the messages of a connection, and a notice of each new subscription after
	 * a reconnection.
	 */
	private final class Messages extends RedisPubSubAdapter<String, String> {

		@Override
		public void message(String from, String message) {
			if (message.startsWith(REVOKED)) {
				HintSubscription.this.listener.revoked(message.substring(REVOKED.length()));
			}
			else if (!message.isEmpty()) {
				HintSubscription.this.listener.hinted(message);
			}
		}

		@Override
		public void subscribed(String to, long count) {
			if (HintSubscription.this.state.get() == State.OPEN) {
				HintSubscription.this.listener.checkAll();
			}
		}

	}

}
