package io.distributedlock.redis;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Sweep;
import io.distributedlock.redis.internal.RedisErrors;
import io.distributedlock.redis.internal.TimeLimits;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;

/**
 * Requires all replicas that a primary has, for {@code wait-for-replicas}, and keeps the
 * {@link KnownReplicas} of each primary up to date. It also asks while no lock is
 * acquired, because Redis does not tell when a replica has left. An idle instance would
 * otherwise miss a promotion, or wait for a replica that left long ago.
 */
final class ReplicaWatch implements ReplicaPolicy {

	static final String PROPERTY = "distributed-lock.redis.wait-for-replicas";

	private static final long INTERVAL = Duration.ofSeconds(1).toNanos();

	/**
	 * How long a reply serves further confirmations. On old servers, the cost of
	 * {@code INFO} grows with the number of clients.
	 */
	private static final long FRESH = Duration.ofMillis(100).toNanos();

	/**
	 * The longest {@code WAIT} while a replica is missing. Such a {@code WAIT} runs to
	 * its timeout, and so delays the callers beyond the moment at which the replica stops
	 * counting.
	 */
	private static final long SHORT_WAIT_MILLIS = 100;

	private final ConcurrentMap<String, Primary> primaries = new ConcurrentHashMap<>();

	private final Sweep polling = new Sweep(LockTimer.SHARED, System::nanoTime, this::pollUnlessStopped);

	private final Supplier<RedisServers> connection;

	private final FixedReplicas minimum;

	private final TimeLimits limits;

	private volatile boolean starting = true;

	private volatile boolean stopped;

	/**
	 * Create a watch.
	 * @param connection returns the guard's connection, or throws if there is none
	 */
	ReplicaWatch(Supplier<RedisServers> connection, FixedReplicas minimum, TimeLimits limits) {
		this.connection = connection;
		this.minimum = minimum;
		this.limits = limits;
	}

	/**
	 * Begin to poll.
	 * @return a stage that never fails. If a replica may have been promoted just before,
	 * it completes when that replica no longer counts, so that the first callers are not
	 * refused
	 */
	@Override
	public CompletionStage<Void> start() {
		this.polling.by(System.nanoTime() + INTERVAL);
		return poll().thenCompose((ignored) -> {
			if (this.primaries.values().stream().noneMatch((primary) -> primary.replicas.missesReplica())) {
				return CompletableFuture.completedStage(null);
			}
			return CompletableFuture.runAsync(this::expire, LockTimer.SHARED.after(KnownReplicas.GRACE.toNanos()))
				.thenCompose((waited) -> poll());
		});
	}

	@Override
	public void stop() {
		this.stopped = true;
	}

	/**
	 * Ask again with the next confirmation, as a connection may lead to another server.
	 */
	void expire() {
		this.primaries.values().forEach((primary) -> primary.freshUntil = System.nanoTime());
	}

	@Override
	public CompletionStage<WaitResult> await(String server, RedisClusterAsyncCommands<byte[], byte[]> commands,
			long millis) {
		Primary primary = primary(server);
		int asked = needed(primary);
		long timeout = primary.replicas.missesReplica() ? Math.min(millis, SHORT_WAIT_MILLIS) : millis;
		return update(primary, commands).thenCombine(nameSetting("WAIT", commands.waitForReplication(asked, timeout)),
				(updated, confirmed) -> new WaitResult(asked, timeout, confirmed, needed(primary)));
	}

	private int needed(Primary primary) {
		return Math.max(this.minimum.required().count(), primary.replicas.count());
	}

	@Override
	public String explain(String server, WaitResult result) {
		if (result.needed() == this.minimum.required().count()) {
			return this.minimum.explain(server, result);
		}
		return "%d of %d replica(s) %s, and '%s' requires all. ".formatted(result.confirmed(), result.needed(),
				this.minimum.hadTheLockInTime(), PROPERTY)
				+ "A replica counts for %d s after it has left. If one hangs, stop it, or it counts until Redis's 'repl-timeout'"
					.formatted(KnownReplicas.GRACE.toSeconds());
	}

	/**
	 * Ask a server for its replicas, unless it has just replied.
	 * @return a stage that fails if the server does not tell
	 */
	private CompletionStage<Void> update(Primary primary, RedisClusterAsyncCommands<byte[], byte[]> commands) {
		if (System.nanoTime() - primary.freshUntil < 0) {
			return CompletableFuture.completedStage(null);
		}
		return nameSetting("INFO", commands.info("replication")).thenAccept((info) -> {
			long now = System.nanoTime();
			primary.replicas.update(info, now);
			primary.freshUntil = now + FRESH;
		});
	}

	/**
	 * Name the setting in the error reply to a command that only this setting sends.
	 */
	private static <T> CompletionStage<T> nameSetting(String command, CompletionStage<T> reply) {
		return reply.exceptionallyCompose((failure) -> {
			Throwable cause = Futures.unwrap(failure);
			if (!RedisErrors.isReply(cause) || RedisErrors.isReadOnly(cause)) {
				return CompletableFuture.failedStage(cause);
			}
			String what = "'%s', which '%s' needs (%s)".formatted(command, PROPERTY, Futures.message(cause).strip());
			if (RedisErrors.isForbidden(cause)) {
				throw new LockStoreException("Redis refused " + what + ". Grant the Redis user '+wait +info'. "
						+ "If the server or proxy lacks the command, remove the setting.", cause);
			}
			throw new LockStoreUnavailableException("Redis gave no usable reply to " + what, cause);
		});
	}

	private Primary primary(String server) {
		return this.primaries.computeIfAbsent(server, (id) -> new Primary(new KnownReplicas(this.starting)));
	}

	private void pollUnlessStopped() {
		if (!this.stopped) {
			this.polling.by(System.nanoTime() + INTERVAL);
			poll();
		}
	}

	/**
	 * Ask all primaries. Failures are left to the next confirmation, which has a caller
	 * to report them to.
	 */
	private CompletionStage<Void> poll() {
		CompletableFuture<Void> replied = Futures.attempt(() -> {
			RedisServers servers = this.connection.get();
			List<String> ids = servers.ids();
			ids.forEach(this::primary);
			this.starting = false;
			return Futures.allOf(ids.stream().map((id) -> poll(servers, id)));
		});
		return LockTimer.SHARED.limit(replied, this.limits.reply().toNanos()).exceptionally((failure) -> null);
	}

	private CompletionStage<Void> poll(RedisServers servers, String id) {
		AtomicBoolean polled = primary(id).polled;
		if (!polled.compareAndSet(false, true)) {
			return CompletableFuture.completedStage(null);
		}
		CompletableFuture<Void> replied = Futures
			.attempt(() -> servers.commands(id).thenCompose((commands) -> update(primary(id), commands)));
		return replied.whenComplete((ignored, failure) -> polled.set(false));
	}

	private static final class Primary {

		private final KnownReplicas replicas;

		/**
		 * Whether a poll is under way, so that polls do not pile up at a silent server.
		 */
		private final AtomicBoolean polled = new AtomicBoolean();

		private volatile long freshUntil = System.nanoTime();

		Primary(KnownReplicas replicas) {
			this.replicas = replicas;
		}

	}

}
