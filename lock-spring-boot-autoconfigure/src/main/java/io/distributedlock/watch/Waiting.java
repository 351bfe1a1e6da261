package io.distributedlock.watch;

import io.distributedlock.InternalApi;
import io.distributedlock.LockSpec;
import org.jspecify.annotations.Nullable;

/**
 * One wait of a caller of this instance, equal only to itself. Times are those of
 * {@link LockView#nanoTime()}.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface Waiting {

	/**
	 * Return the key of the lock.
	 * @return the key
	 */
	String key();

	/**
	 * Return the lock as the caller has requested it.
	 * @return the specification
	 */
	LockSpec spec();

	/**
	 * Return whether the lock serves its waiters in the order of their arrival.
	 * @return whether it is fair, by request or because of another option
	 */
	boolean isFair();

	/**
	 * Return the thread that waits.
	 * @return the thread, or null if the caller blocks none
	 */
	@Nullable Thread thread();

	/**
	 * Return the trace of the caller.
	 * @return its id, or null
	 */
	@Nullable String traceId();

	/**
	 * Return when the wait began.
	 * @return the time
	 */
	long startedAt();

	/**
	 * Return the rest of the wait time.
	 * @param now the current time
	 * @return the nanoseconds, not positive if the caller is overdue
	 */
	long remaining(long now);

	/**
	 * Return whether little of the wait time is left.
	 * @param now the current time
	 * @return whether its last quarter has begun
	 */
	boolean isNearlyOverdue(long now);

	/**
	 * Return whether the outcome of the wait is decided.
	 * @return whether it has ended, or is about to
	 */
	boolean hasEnded();

	/**
	 * Return why the caller got no lock. Call this only from an action of
	 * {@link #whenEnded}.
	 * @return the obstacle, or null if the lock was granted
	 */
	@Nullable Obstacle obstacle();

	/**
	 * Run an action when the wait has ended in any way, on the thread that ends it.
	 * @param action the action, which must not block
	 */
	void whenEnded(Runnable action);

	/**
	 * Return the next waiter of the same queue. Call this only from
	 * {@link WaitWatcher#goesFirst}.
	 * @return the waiter, or null if this is the last
	 */
	@Nullable Waiting next();

}
