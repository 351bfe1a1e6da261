package io.distributedlock.redis.redlock;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.Futures;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.redis.internal.Connections;
import io.distributedlock.redis.internal.EvictionPolicy;
import io.distributedlock.redis.internal.PublishCheck;
import io.distributedlock.redis.internal.RedisErrors;
import io.distributedlock.redis.internal.RedisKeys;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.api.StatefulRedisConnection;
import io.netty.util.concurrent.EventExecutor;
import org.jspecify.annotations.Nullable;

/**
 * One connection to a node, for as long as it lasts. It never reconnects: after a loss of
 * the connection the node must be checked again before it may vote.
 */
final class NodeConnection {

	/**
	 * With this many scripts under way, the node gets no request for a vote. That lets it
	 * catch up, and lets renewals and releases get through.
	 */
	static final int MAX_PENDING_FOR_VOTES = 4096;

	/**
	 * With this many scripts under way, the node gets no further script. The limit leaves
	 * room for the releases of a call with the most keys allowed.
	 */
	private static final int MAX_PENDING = 120_000;

	/**
	 * With more scripts under way than this, a measurement may only lower the round trip.
	 * A slow reply then shows the load of the node, not its distance.
	 */
	private static final int MAX_PENDING_FOR_MEASURING = 256;

	/**
	 * How many scripts may wait for their repetition at a time.
	 */
	static final int MAX_REPETITIONS = 128;

	private final Node node;

	private final StatefulRedisConnection<byte[], byte[]> connection;

	private final EventExecutor ioThread;

	private final long votesFrom;

	private final @Nullable RestartGuard guard;

	private final AtomicInteger pending = new AtomicInteger();

	private final Semaphore repetitions = new Semaphore(MAX_REPETITIONS);

	private volatile long repliedAt = System.nanoTime();

	private volatile long lastMeasured = Long.MAX_VALUE;

	private volatile boolean measuredTwice;

	private volatile long roundTrip;

	/**
	 * Create a connection.
	 * @param votesFrom the time from which the node may vote, in terms of
	 * {@link System#nanoTime()}
	 * @param guard null if the node loses nothing in a restart
	 */
	NodeConnection(Node node, StatefulRedisConnection<byte[], byte[]> connection, EventExecutor ioThread,
			long votesFrom, @Nullable RestartGuard guard) {
		this.guard = guard;
		this.node = node;
		this.connection = connection;
		this.ioThread = ioThread;
		this.votesFrom = votesFrom;
	}

	Node node() {
		return this.node;
	}

	/**
	 * Return the nanoseconds until the node may vote, zero or less if it may vote now.
	 */
	long quarantine(long now) {
		return this.votesFrom - now;
	}

	boolean isVoting(long now) {
		return quarantine(now) <= 0;
	}

	boolean uses(StatefulRedisConnection<byte[], byte[]> other) {
		return this.connection.equals(other);
	}

	boolean isOverloaded() {
		return this.pending.get() >= MAX_PENDING_FOR_VOTES;
	}

	/**
	 * Return when the last script succeeded, in terms of {@link System#nanoTime()}.
	 */
	long repliedAt() {
		return this.repliedAt;
	}

	/**
	 * Return the shorter of the last two round trips in nanoseconds, or 0 before the
	 * first.
	 */
	long roundTrip() {
		return this.roundTrip;
	}

	/**
	 * Run a script that gives no owner a vote or a place.
	 */
	<R> CompletionStage<R> run(ScriptCall<?, R> call) {
		return run(call, ScriptCall.Sender.ALWAYS);
	}

	/**
	 * Run a script.
	 * @param sender sends its commands. That is the owner, if the script may give it a
	 * vote or a place
	 */
	<R> CompletionStage<R> run(ScriptCall<?, R> call, ScriptCall.Sender sender) {
		return send(call, sender, null);
	}

	/**
	 * Request a vote, which only the admitted run of the server may give.
	 */
	CompletionStage<Vote> vote(ScriptCall<?, Vote> call, ScriptCall.Sender owner) {
		return send(call, owner, this.guard);
	}

	private <R> CompletionStage<R> send(ScriptCall<?, R> call, ScriptCall.Sender sender, @Nullable RestartGuard guard) {
		if (this.pending.get() >= MAX_PENDING) {
			return CompletableFuture
				.failedStage(new LockStoreUnavailableException("too many requests await its reply", null));
		}
		try {
			ScriptCall.Sender ordered = new OrderedSender(this.ioThread, sender);
			CompletionStage<R> reply = (guard != null) ? call.on(this.connection.async(), ordered, guard)
					: call.on(this.connection.async(), ordered);
			this.pending.incrementAndGet();
			reply.whenComplete((result, failure) -> {
				this.pending.decrementAndGet();
				if (failure == null) {
					this.repliedAt = System.nanoTime();
				}
			});
			return reply;
		}
		catch (RuntimeException ex) {
			return CompletableFuture.failedStage(RedisErrors.translate(ex));
		}
	}

	/**
	 * Repeat a script after a pause in nanoseconds, unless too many wait for that
	 * already. So the load of repetitions does not grow with the number of locks.
	 */
	void repeatIfRoom(Runnable repetition, LockTimer timer, long pause) {
		if (this.repetitions.tryAcquire()) {
			timer.schedule(() -> {
				this.repetitions.release();
				repetition.run();
			}, pause);
		}
	}

	/**
	 * Remove something now, and once more when the node is back if there is no reply.
	 * @return 1 if the owner held the lock, otherwise 0
	 */
	CompletionStage<Long> remove(Leftover leftover) {
		return run(leftover.removal(), leftover.sender()).whenComplete((_, failure) -> {
			if (failure != null) {
				this.node.removeLater(leftover);
			}
		});
	}

	/**
	 * Return the time of the node, seconds and microseconds, and measure the round trip.
	 */
	CompletionStage<List<byte[]>> time() {
		boolean loaded = this.pending.get() > MAX_PENDING_FOR_MEASURING;
		long sentAt = System.nanoTime();
		return this.connection.async().time().thenApply((time) -> {
			long measured = System.nanoTime() - sentAt;
			if (!loaded || measured < this.roundTrip) {
				this.roundTrip = Math.min(measured, this.lastMeasured);
				this.measuredTwice = this.lastMeasured != Long.MAX_VALUE;
				this.lastMeasured = measured;
			}
			return time;
		});
	}

	/**
	 * Close the connection if a proxy has hidden a restart.
	 */
	void checkRun() {
		if (this.guard != null) {
			this.guard.check();
		}
	}

	CompletionStage<?> checkPublishing(RedisKeys keys, String channel) {
		return PublishCheck.run(this.connection.async(), keys.counter("distributed-lock-start"), channel);
	}

	/**
	 * Take one step through all keys.
	 */
	CompletionStage<KeyScanCursor<byte[]>> scan(ScanCursor cursor, ScanArgs arguments) {
		return Futures.attempt(() -> this.connection.async().scan(cursor, arguments));
	}

	/**
	 * Return the eviction policy of the node, if it reveals it within a second.
	 */
	CompletionStage<EvictionPolicy> evictionPolicy() {
		return evictionPolicy(this.connection);
	}

	/**
	 * Return the eviction policy of a node that is not admitted yet.
	 */
	static CompletionStage<EvictionPolicy> evictionPolicy(StatefulRedisConnection<byte[], byte[]> connection) {
		return LockTimer.SHARED
			.limit(Futures.attempt(() -> connection.async().info("memory")), TimeUnit.SECONDS.toNanos(1))
			.handle((info, failure) -> (failure != null) ? EvictionPolicy.UNKNOWN : EvictionPolicy.read(info));
	}

	CompletionStage<Long> publish(String channel, String message) {
		return this.connection.async()
			.publish(channel.getBytes(StandardCharsets.UTF_8), message.getBytes(StandardCharsets.UTF_8));
	}

	/**
	 * Return whether the node is known to need longer than this many nanoseconds for a
	 * reply. That takes two measurements, as the first may be slow only because the JVM
	 * is new.
	 */
	boolean isFartherThan(long time) {
		return this.measuredTwice && this.roundTrip > time;
	}

	void close() {
		Connections.close(this.connection);
	}

}
