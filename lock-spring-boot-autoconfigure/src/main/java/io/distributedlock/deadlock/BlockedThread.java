package io.distributedlock.deadlock;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;

import io.distributedlock.LockDeadlockException;

/**
 * One wait of a thread of this instance that holds other locks. Keys have the form of
 * {@link io.distributedlock.store.NoteText#field}.
 */
interface BlockedThread {

	/**
	 * Return the lock that the thread waits for.
	 * @return its key
	 */
	String wants();

	/**
	 * Return whether the thread has found that lock busy, and still waits.
	 * @return whether it is blocked
	 */
	boolean isBlocked();

	/**
	 * Return the locks that the thread held when its wait began.
	 * @return their keys
	 */
	Set<String> holds();

	/**
	 * Return whether the thread holds one of some locks.
	 * @param keys their keys
	 * @return whether it held one when its wait began
	 */
	boolean holdsAny(Set<String> keys);

	/**
	 * Describe the wait as the store confirms it now.
	 * @param keys the keys of the holds to include
	 * @return the description
	 */
	CompletionStage<Wait> describe(Set<String> keys);

	/**
	 * Serve the thread before the other waiters of its instance, unless the lock keeps
	 * their order. Each of them could otherwise get the lock that the victim frees, and
	 * cause the same deadlock again.
	 */
	void goFirst();

	/**
	 * End the wait with an exception, unless it has ended.
	 * @param cycle the deadlock, beginning with this thread
	 */
	void giveWay(List<LockDeadlockException.Link> cycle);

}
