package io.distributedlock.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;

import io.distributedlock.LockNotReplicatedException;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.redis.internal.LuaScript;
import io.distributedlock.redis.internal.RedisErrors;
import io.distributedlock.redis.internal.TimeLimits;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.AcquireReply.Granted;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;

/**
 * Refuses a granted lock unless enough replicas have it, so that the lock survives when
 * one of them is promoted.
 * <p>
 * The guard asks with the Redis command {@code WAIT}, which blocks its connection, so the
 * guard has a connection of its own. {@code WAIT} covers only the writes of that
 * connection. The guard therefore first renews each granted lock on it: a replica that
 * has the renewal also has the earlier grant. Each server gets one {@code WAIT} at a
 * time, and locks that are granted meanwhile share the next one.
 */
final class ReplicationGuard {

	private static final PrintableLog logger = PrintableLog.of(ReplicationGuard.class);

	private static final int MAX_GRANTS = 256;

	/**
	 * The longest single {@code WAIT}. A longer one would look like a dead connection.
	 */
	private static final long MAX_WAIT_MILLIS = 500;

	/**
	 * How long after a request the connection is taken to be alive.
	 */
	private static final long FRESH = Duration.ofMillis(100).toNanos();

	private final LockConnection<RedisServers> connection;

	private final RequiredReplicas required;

	private final TimeLimits limits;

	private final ConcurrentMap<String, Backlog> byServer = new ConcurrentHashMap<>();

	private final AtomicBoolean mayBeLeftBehind = new AtomicBoolean();

	/**
	 * Create a guard that begins to connect.
	 * @param connector makes a separate connection
	 */
	ReplicationGuard(Supplier<RedisServers> connector, RequiredReplicas required, TimeLimits limits) {
		this.limits = limits;
		this.required = required;
		this.connection = new LockConnection<>(connector, (replaced) -> {
			if (replaced != null) {
				replaced.disconnect();
			}
		}, () -> null, false);
	}

	/**
	 * Connect again, as the locks are on another server.
	 */
	void reconnect(Throwable reason) {
		this.connection.replace(reason);
	}

	/**
	 * Note that a connection was lost, so that the guard reconnects when it next misses a
	 * lock. If the connection for acquisitions comes back to another server behind the
	 * same address, that of the guard stays on a server that lacks new locks.
	 */
	void suspectSwitch() {
		this.mayBeLeftBehind.set(true);
	}

	/**
	 * Return a stage that completes when the first attempt to connect has ended.
	 */
	CompletionStage<Void> firstAttempt() {
		return this.connection.firstAttempt();
	}

	/**
	 * Ping the server of a lock that is being acquired, unless it was asked just before.
	 * A load balancer may have forgotten both this connection and that for acquisitions.
	 * Callers that do not wait have no time to discover one after the other.
	 */
	void verifyConnection(LockCommand command) {
		try {
			Backlog backlog = backlog(command);
			long now = System.nanoTime();
			if (now - backlog.askedAt().get() > FRESH) {
				backlog.askedAt().set(now);
				commands(backlog).thenCompose(RedisClusterAsyncCommands::ping);
			}
		}
		catch (LockStoreException ex) {
			logger.trace("There is no connection yet to ask for replicas", ex);
		}
	}

	/**
	 * Return the reply of Redis, or a failure if it is a grant and too few replicas have
	 * the lock.
	 */
	CompletionStage<AcquireReply> check(AcquireReply reply, LockCommand command) {
		if (!(reply instanceof Granted)) {
			return CompletableFuture.completedStage(reply);
		}
		return confirm(command).whenComplete((ignored, failure) -> {
			if (failure != null) {
				this.connection.failed(failure);
			}
		}).thenApply((ignored) -> reply);
	}

	/**
	 * Wait until enough replicas have a lock.
	 * @return a stage that fails if they do not, or if the owner has lost the lock
	 */
	CompletionStage<Void> confirm(LockCommand command) {
		Backlog backlog = backlog(command);
		Grant grant = new Grant(command, new CompletableFuture<>());
		backlog.grants().add(grant);
		askIfIdle(backlog);
		return grant.confirmed();
	}

	private Backlog backlog(LockCommand command) {
		String server = this.connection.connected().idOf(command.lock());
		if (server == null) {
			throw new LockStoreUnavailableException("no node of the Cluster is known to have the lock", null);
		}
		return this.byServer.computeIfAbsent(server, (id) -> new Backlog(id, new ConcurrentLinkedQueue<>(),
				new AtomicBoolean(), new AtomicLong(System.nanoTime())));
	}

	private CompletionStage<RedisClusterAsyncCommands<byte[], byte[]>> commands(Backlog backlog) {
		return CompletableFuture.completedStage(backlog.server())
			.thenCompose((server) -> this.connection.connected().commands(server));
	}

	/**
	 * Ask for all waiting grants, unless a request is under way. Its end calls this
	 * method again.
	 */
	private void askIfIdle(Backlog backlog) {
		while (!backlog.grants().isEmpty() && backlog.asking().compareAndSet(false, true)) {
			List<Grant> grants = nextBatch(backlog);
			CompletionStage<Void> replied = LockTimer.SHARED.limit(
					ask(backlog, grants, this.required.timeout().toMillis()).toCompletableFuture(),
					this.required.timeout().plus(this.limits.reply()).toNanos());
			replied.whenComplete((ignored, failure) -> {
				backlog.asking().set(false);
				if (failure != null) {
					grants.forEach((grant) -> grant.confirmed().completeExceptionally(translate(failure)));
				}
				askIfIdle(backlog);
			});
		}
	}

	private static List<Grant> nextBatch(Backlog backlog) {
		List<Grant> grants = new ArrayList<>();
		Grant grant = backlog.grants().poll();
		while (grant != null) {
			grants.add(grant);
			grant = (grants.size() < MAX_GRANTS) ? backlog.grants().poll() : null;
		}
		return grants;
	}

	/**
	 * Wait for the replicas for some time. Each {@code WAIT} has its own renewals, as it
	 * may be sent over a new connection.
	 */
	private CompletionStage<Void> ask(Backlog backlog, List<Grant> grants, long millis) {
		long start = System.nanoTime();
		backlog.askedAt().set(start);
		return commands(backlog).thenCompose((commands) -> {
			List<CompletionStage<Long>> renewals = grants.stream()
				.map((grant) -> renew(commands, grant.command()))
				.toList();
			return commands.waitForReplication(this.required.count(), Math.min(millis, MAX_WAIT_MILLIS))
				.thenCompose((replicas) -> {
					long left = millis
							- Math.max(MAX_WAIT_MILLIS, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
					if (replicas < this.required.count() && left > 0) {
						return ask(backlog, grants, left);
					}
					for (int i = 0; i < grants.size(); i++) {
						decide(grants.get(i).confirmed(), renewals.get(i), replicas);
					}
					return CompletableFuture.<Void>completedStage(null);
				});
		});
	}

	/**
	 * Renew a lock, with the source of the script. If Redis did not know its digest, the
	 * script would be sent again after the {@code WAIT}.
	 */
	private static CompletionStage<Long> renew(RedisClusterAsyncCommands<byte[], byte[]> commands,
			LockCommand command) {
		LuaScript script = command.isShared() ? LockScripts.RENEW_ONE_SHARED : LockScripts.RENEW_ONE;
		byte[][] keys = command.isShared() ? new byte[][] { command.lock(), command.keys()[3] }
				: new byte[][] { command.lock() };
		return script.runSource(commands, ScriptOutputType.INTEGER, Function.<Long>identity(), keys, command.owner(),
				command.ttl());
	}

	private void decide(CompletableFuture<Void> confirmed, CompletionStage<Long> renewal, long replicas) {
		renewal.whenComplete((held, failure) -> {
			if (failure != null) {
				confirmed.completeExceptionally(failure);
			}
			else if (held == 0) {
				LockStoreException lost = new LockStoreUnavailableException(
						"the lock was lost before it was known whether replicas have it", null);
				if (this.mayBeLeftBehind.getAndSet(false)) {
					reconnect(lost);
				}
				confirmed.completeExceptionally(lost);
			}
			else if (replicas < this.required.count()) {
				confirmed.completeExceptionally(new LockNotReplicatedException(
						"%d replica(s) had the lock within %d ms ('distributed-lock.redis.replication-timeout'), and 'distributed-lock.redis.min-replicas' is %d"
							.formatted(replicas, this.required.timeout().toMillis(), this.required.count()),
						null));
			}
			else {
				confirmed.complete(null);
			}
		});
	}

	private static Throwable translate(Throwable failure) {
		Throwable cause = Futures.unwrap(failure);
		boolean temporary = cause instanceof TimeoutException || RedisErrors.isReadOnly(cause);
		return temporary ? new LockStoreUnavailableException("it is not known whether replicas have the lock", cause)
				: RedisErrors.translate(cause);
	}

	private record Grant(LockCommand command, CompletableFuture<Void> confirmed) {

	}

	/**
	 * The grants of one server that need the next {@code WAIT}.
	 */
	private record Backlog(String server, Queue<Grant> grants, AtomicBoolean asking, AtomicLong askedAt) {

	}

}
