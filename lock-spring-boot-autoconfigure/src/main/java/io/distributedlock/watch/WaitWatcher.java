package io.distributedlock.watch;

import java.time.Duration;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Watches callers that have to wait. A call that has its lock to itself reaches no
 * watcher, and a caller without a thread causes only a {@link #sweep()}.
 * <p>
 * Only {@link #mustStepBack} may block. An exception is logged, and the wait continues.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface WaitWatcher {

	/**
	 * The result of a {@link #look} that needs no further one.
	 */
	long NEVER = Long.MAX_VALUE;

	/**
	 * The time from the arrival of a caller to the next {@link #sweep()}, at most.
	 */
	Duration SWEEP_DELAY = Duration.ofMillis(500);

	/**
	 * Called once when a caller begins to wait, on its own thread: before it queues up
	 * behind other callers of this instance, or else when it has waited 20 ms for the
	 * store.
	 * @param waiting the caller, which may be overdue
	 */
	default void arrives(Waiting waiting) {
	}

	/**
	 * Called repeatedly while a caller that has {@link #arrives arrived} waits in its
	 * queue, on its own thread. The next call comes earlier than requested if another
	 * watcher has asked for that.
	 * @param waiting the caller, which may be overdue
	 * @return the nanoseconds until the next look, or {@link #NEVER}
	 */
	default long look(Waiting waiting) {
		return NEVER;
	}

	/**
	 * Choose the next holder among the waiters of an exclusive lock that is not fair.
	 * Their queue is locked meanwhile, so the watcher must not use the waiters and
	 * holders of the {@link LockView}.
	 * @param first the first of at least two waiters, which leads to the
	 * {@link Waiting#next() others}
	 * @return one of them, or null to leave the choice to the next watcher and finally to
	 * the order of arrival
	 */
	default @Nullable Waiting goesFirst(Waiting first) {
		return null;
	}

	/**
	 * Decide whether a thread may use the contended lock that it has just been granted.
	 * Called on that thread.
	 * @param granted its wait, which has ended
	 * @param lease its lease
	 * @return true if it must release the lease and wait again
	 */
	default boolean mustStepBack(Waiting granted, Holding lease) {
		return false;
	}

	/**
	 * Decide whether a caller may block its thread to repeat a request that the store has
	 * failed. Called on that thread, before each pause. Such a caller is in no queue.
	 * @param key the key of its lock
	 * @param tried for how many nanoseconds it has tried
	 * @return true if it must give up, because other work needs its thread
	 */
	default boolean needsThread(String key, long tried) {
		return false;
	}

	/**
	 * Called on the timer if callers have begun to wait since the last sweep. One call
	 * stands for any number of them.
	 */
	default void sweep() {
	}

	/**
	 * Called when the engine stops. All waits have ended, and the store still runs.
	 */
	default void stop() {
	}

}
