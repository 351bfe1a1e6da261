package io.distributedlock.redis;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiPredicate;
import java.util.function.Supplier;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.Sweep;
import io.distributedlock.redis.KnownReplicas.Server;
import io.distributedlock.redis.WaitResult.Requirement;
import io.distributedlock.redis.internal.RedisErrors;
import io.distributedlock.redis.internal.TimeLimits;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import org.jspecify.annotations.Nullable;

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

	private final BiPredicate<RedisURI, Long> mayHavePromoted;

	private final FixedReplicas minimum;

	private final TimeLimits limits;

	private volatile boolean starting = true;

	private volatile boolean stopped;

	/**
	 * Create a watch.
	 * @param connection returns the guard's connection, or throws if there is none
	 * @param mayHavePromoted asks the {@link PrimaryWatch#mayHavePromoted PrimaryWatch}
	 */
	ReplicaWatch(Supplier<RedisServers> connection, BiPredicate<RedisURI, Long> mayHavePromoted, FixedReplicas minimum,
			TimeLimits limits) {
		this.connection = connection;
		this.mayHavePromoted = mayHavePromoted;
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
		long grace = KnownReplicas.GRACE.toNanos();
		// The further second is for the answer of the Sentinels
		return poll().thenCompose((ignored) -> awaitMissingReplicas(grace, System.nanoTime() + grace + INTERVAL));
	}

	private CompletionStage<Void> awaitMissingReplicas(long pause, long deadline) {
		if (this.stopped || System.nanoTime() - deadline >= 0
				|| this.primaries.values().stream().noneMatch((primary) -> primary.replicas.missesReplica())) {
			return CompletableFuture.completedStage(null);
		}
		return CompletableFuture.runAsync(this::expire, LockTimer.SHARED.after(pause))
			.thenCompose((waited) -> poll())
			.thenCompose((polled) -> awaitMissingReplicas(FRESH, deadline));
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
		Primary primary = primary(this.connection.get(), server);
		int least = this.minimum.count();
		int asked = Math.max(least, primary.replicas.count(System.nanoTime()));
		long timeout = primary.replicas.missesReplica() ? Math.min(millis, SHORT_WAIT_MILLIS) : millis;
		return update(primary, commands).thenCombine(nameSetting("WAIT", commands.waitForReplication(asked, timeout)),
				(updated, found) -> {
					int known = primary.replicas.count(System.nanoTime());
					long accepted = primary.replicas.accepted(found);
					if (accepted < found) {
						// The missing replica may be back, which the next INFO will show
						primary.freshUntil = System.nanoTime();
					}
					return (known > least) ? new WaitResult(asked, timeout, accepted, known, Requirement.ALL_REPLICAS)
							: new WaitResult(asked, timeout, accepted, least, Requirement.MINIMUM);
				});
	}

	@Override
	public String explain(String server, WaitResult result) {
		if (result.requirement() == Requirement.MINIMUM) {
			return this.minimum.explain(server, result);
		}
		Primary primary = this.primaries.get(server);
		String advice = (primary != null && primary.address != null && primary.replicas.isOverdue(System.nanoTime()))
				? "A replica has left, and the Sentinels have not confirmed since that this server is still the primary. "
						+ "Either none answers, most cannot reach this server, or a failover is under way. Check the Sentinels"
				: ("A replica counts for %d s after it has left. One that hangs or has lost its machine counts until "
						+ "Redis's 'repl-timeout', unless you drop it with 'CLIENT KILL' on the primary")
					.formatted(KnownReplicas.GRACE.toSeconds());
		return "%d of %d replica(s) %s, and '%s' requires all. %s".formatted(result.confirmed(), result.needed(),
				this.minimum.hadTheLockInTime(), PROPERTY, advice);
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

	/**
	 * Return the state of a server. It starts anew if the {@link PrimaryWatch} has chosen
	 * another one.
	 */
	private Primary primary(RedisServers servers, String id) {
		RedisURI address = servers.watchedPrimary();
		return this.primaries.compute(id, (key, known) -> (known != null && Objects.equals(known.address, address))
				? known : new Primary(address, knownReplicas(address)));
	}

	private KnownReplicas knownReplicas(@Nullable RedisURI address) {
		if (address == null) {
			return new KnownReplicas(Server.UNWATCHED, this.starting, (leftAt) -> false);
		}
		return new KnownReplicas(Server.WATCHED, this.starting, (leftAt) -> this.mayHavePromoted.test(address, leftAt));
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
			ids.forEach((id) -> primary(servers, id));
			this.starting = false;
			return Futures.allOf(ids.stream().map((id) -> poll(servers, id)));
		});
		return LockTimer.SHARED.limit(replied, this.limits.reply().toNanos()).exceptionally((failure) -> null);
	}

	private CompletionStage<Void> poll(RedisServers servers, String id) {
		Primary primary = primary(servers, id);
		if (!primary.polled.compareAndSet(false, true)) {
			return CompletableFuture.completedStage(null);
		}
		CompletableFuture<Void> replied = Futures
			.attempt(() -> servers.commands(id).thenCompose((commands) -> update(primary, commands)));
		return replied.whenComplete((ignored, failure) -> primary.polled.set(false));
	}

	private static final class Primary {

		private final @Nullable RedisURI address;

		private final KnownReplicas replicas;

		/**
		 * Whether a poll is under way, so that polls do not pile up at a silent server.
		 */
		private final AtomicBoolean polled = new AtomicBoolean();

		private volatile long freshUntil = System.nanoTime();

		Primary(@Nullable RedisURI address, KnownReplicas replicas) {
			this.address = address;
			this.replicas = replicas;
		}

	}

}
