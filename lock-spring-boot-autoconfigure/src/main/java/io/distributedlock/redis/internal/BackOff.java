package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;

import io.distributedlock.InternalApi;

/**
 * The pace of background work that keeps failing. The pause doubles with each failure, up
 * to a limit. Below the limit it is shortened at random, so that instances do not act in
 * step. The limits are low because locks must work soon after Redis does.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class BackOff {

	/**
	 * The limit for work that no caller waits for.
	 */
	public static final Duration LIMIT = Duration.ofSeconds(1);

	/**
	 * The limit for a connection without which callers get no lock.
	 */
	public static final Duration URGENT_LIMIT = Duration.ofMillis(500);

	/**
	 * The pause after the first failure.
	 */
	public static final Duration FIRST = Duration.ofMillis(20);

	private final long first;

	private final long limit;

	private final LongSupplier nanoTime;

	private long next;

	private long dueAt;

	/**
	 * Create a back-off that begins with the {@link #FIRST} pause.
	 * @param limit the longest pause
	 */
	public BackOff(Duration limit) {
		this(FIRST, limit, System::nanoTime);
	}

	/**
	 * Create a back-off.
	 * @param first the pause after the first failure
	 * @param limit the longest pause
	 * @param nanoTime the monotonic clock
	 */
	public BackOff(Duration first, Duration limit, LongSupplier nanoTime) {
		this.first = first.toNanos();
		this.limit = limit.toNanos();
		this.nanoTime = nanoTime;
		this.next = this.first;
		this.dueAt = nanoTime.getAsLong();
	}

	/**
	 * Begin the next pause.
	 * @return its length in nanoseconds
	 */
	public synchronized long pause() {
		long pause = Math.min(ThreadLocalRandom.current().nextLong(this.next / 2, this.next + 1), this.limit);
		this.next = 2 * Math.min(this.next, this.limit);
		this.dueAt = this.nanoTime.getAsLong() + pause;
		return pause;
	}

	/**
	 * Return whether the last pause is over.
	 * @return whether an attempt may begin
	 */
	public synchronized boolean isDue() {
		return this.nanoTime.getAsLong() - this.dueAt >= 0;
	}

	/**
	 * Begin the next pause if the last one is over.
	 * @return whether an attempt may begin
	 */
	public synchronized boolean tryAttempt() {
		boolean due = isDue();
		if (due) {
			pause();
		}
		return due;
	}

	/**
	 * End the pause, and forget the failures.
	 */
	public synchronized void reset() {
		this.next = this.first;
		this.dueAt = this.nanoTime.getAsLong();
	}

}
