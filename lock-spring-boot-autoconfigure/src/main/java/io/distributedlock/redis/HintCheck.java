package io.distributedlock.redis;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

import io.distributedlock.internal.PrintableLog;
import io.distributedlock.redis.internal.BackOff;
import io.distributedlock.redis.internal.HintSubscription;

/**
 * Checks that this instance is subscribed on the server that runs its scripts, and
 * subscribes again if it is not. The subscription carries hints: messages that tell a
 * waiter to request its lock now.
 * <p>
 * After a failover behind a single address, the subscription can stay on the former
 * primary. It looks healthy there, because that server replies to pings and, as a
 * replica, even passes messages on. But the new primary counts no subscriber, so it
 * treats the waiters of this instance as dead. The check therefore publishes from a
 * script and reads the number of subscribers.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed check is repeated
final class HintCheck {

	private static final PrintableLog logger = PrintableLog.of(HintCheck.class);

	/**
	 * Only every tenth recheck causes a check. Waiters recheck their locks once a second.
	 */
	private static final int RECHECKS_PER_CHECK = 10;

	/**
	 * The longest pause between two attempts to subscribe again. It is long, because a
	 * proxy with several shards may never count a subscriber.
	 */
	private static final Duration MAX_PAUSE = Duration.ofMinutes(5);

	private final HintSubscription hints;

	private final Supplier<CompletionStage<Boolean>> heard;

	private final LongSupplier nanoTime;

	private final BackOff moves;

	private final AtomicLong rechecks = new AtomicLong();

	private volatile long checkedAt;

	/**
	 * Create a check.
	 * @param heard lets a script publish, and tells whether there was a subscriber
	 */
	HintCheck(HintSubscription hints, Supplier<CompletionStage<Boolean>> heard, LongSupplier nanoTime) {
		this.hints = hints;
		this.heard = heard;
		this.nanoTime = nanoTime;
		this.moves = new BackOff(BackOff.LIMIT, MAX_PAUSE, nanoTime);
		this.checkedAt = nanoTime.getAsLong() - BackOff.LIMIT.toNanos();
	}

	/**
	 * Check now, as a new connection may lead to another server.
	 */
	void connected() {
		checkAfter(Duration.ZERO);
	}

	/**
	 * Check, as a waiter has got its lock without a hint.
	 */
	void missed() {
		checkAfter(BackOff.LIMIT);
	}

	/**
	 * Check now and then while callers wait. A proxy may switch without closing a
	 * connection, and a waiter that Redis skips may never get a busy lock.
	 */
	void waiting() {
		if (this.rechecks.incrementAndGet() % RECHECKS_PER_CHECK == 0) {
			checkAfter(BackOff.LIMIT);
		}
	}

	private void checkAfter(Duration interval) {
		long now = this.nanoTime.getAsLong();
		if (this.hints.isActive() && now - this.checkedAt >= interval.toNanos()) {
			this.checkedAt = now;
			// Ping before publishing. On a connection that has just come back, the ping
			// follows the SUBSCRIBE, so the script counts that subscription.
			this.hints.ping().thenCompose((_) -> this.heard.get()).thenAccept(this::checked);
		}
	}

	private void checked(boolean isHeard) {
		if (isHeard) {
			this.moves.reset();
		}
		else if (this.hints.isActive() && this.moves.tryAttempt()) {
			logger.debug("The Redis that keeps the locks has no subscription of this instance, subscribing again");
			this.hints.openAgain();
		}
	}

}
