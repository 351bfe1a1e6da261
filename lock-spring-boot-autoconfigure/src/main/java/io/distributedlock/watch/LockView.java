package io.distributedlock.watch;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import io.distributedlock.LockHolder;
import io.distributedlock.LockNotAcquiredException;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link WaitWatcher} may know of the engine, and do to it. No method blocks, and
 * lists are snapshots.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface LockView {

	/**
	 * Return the unique name of this instance.
	 * @return the name, with which its owner IDs begin
	 */
	String instance();

	/**
	 * Describe an owner by the part of its ID that may be shown.
	 * @param owner the owner ID
	 * @param heldFor for how long it has held a lock, or null if that is unknown
	 * @return the owner, or null if the ID belongs to another program
	 */
	@Nullable LockHolder describe(String owner, @Nullable Duration heldFor);

	/**
	 * Read the monotonic clock of the engine.
	 * @return the time in nanoseconds
	 */
	long nanoTime();

	/**
	 * Convert a time for other instances.
	 * @param time a time of {@link #nanoTime()}
	 * @return the milliseconds since 1970
	 */
	long timeOfDayAt(long time);

	/**
	 * Return the waiters of all locks.
	 * @return the waiters
	 */
	List<Waiting> waiters();

	/**
	 * Return the waiters of one lock.
	 * @param key its key
	 * @return the waiters
	 */
	List<Waiting> waiters(String key);

	/**
	 * Return the leases of all locks.
	 * @return the leases that have not ended
	 */
	List<Holding> holders();

	/**
	 * Return the leases of one lock.
	 * @param key its key
	 * @return the leases, which may be in the middle of their release
	 */
	List<Holding> holders(String key);

	/**
	 * Return the leases that the current thread or its transaction has yet to release.
	 * @return the leases, to be consumed on this thread
	 */
	Stream<Holding> heldByCurrentThread();

	/**
	 * Return the keys of {@link #heldByCurrentThread()} for an exception.
	 * @return the keys, of very many only some
	 */
	List<String> keysOfCurrentThread();

	/**
	 * Return whether a caller has found its lock busy, and has wait time left.
	 * @param waiting the caller
	 * @return false also if the store has not replied yet
	 */
	boolean isKeptOut(Waiting waiting);

	/**
	 * Find out how many holders keep a caller out. A reader cannot pass a writer in the
	 * queue of the store, so the strictest waiter ahead of it counts.
	 * @param waiting the caller
	 * @return the number, which is the caller's own if the store fails
	 */
	CompletionStage<Integer> permitsFor(Waiting waiting);

	/**
	 * Ask the store about leases, as a holder may not know yet that its lock was deleted.
	 * @param leases the leases
	 * @return those that the store confirms
	 */
	CompletionStage<List<Holding>> confirm(List<Holding> leases);

	/**
	 * Return when a lease ends by itself.
	 * @param lease the lease
	 * @return the time from now, or null if it is renewed until its release
	 */
	@Nullable Duration timeUntilExpiry(Holding lease);

	/**
	 * End a wait early, as busy or, if an outage affects its lock, as unavailable. A
	 * caller whose lock may be free keeps waiting for the reply. Any thread may call
	 * this.
	 * @param waiting the wait, which has queued up
	 * @param reason the cause for the message, as a clause
	 * @param obstacles the wait continues unless its obstacle is one of these
	 * @param urgent whether, during an outage, the caller may not even wait for a reply
	 * @return the obstacle, or null if this call has not ended the wait
	 */
	@Nullable Obstacle refuse(Waiting waiting, String reason, Set<Obstacle> obstacles, boolean urgent);

	/**
	 * End a wait with an exception. Any thread may do so.
	 * @param waiting the wait
	 * @param reason creates the exception from the time waited and the holder, if that is
	 * known
	 * @return the exception, or null if the wait had ended before
	 */
	@Nullable LockNotAcquiredException giveWay(Waiting waiting,
			BiFunction<Duration, @Nullable LockHolder, LockNotAcquiredException> reason);

}
