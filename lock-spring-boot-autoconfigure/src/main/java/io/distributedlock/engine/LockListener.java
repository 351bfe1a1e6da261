package io.distributedlock.engine;

import java.time.Duration;

import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.ReleaseOutcome;
import org.jspecify.annotations.Nullable;

/**
 * Listener for the locks of this instance. Every bean of this type is registered.
 * <p>
 * Each attempt begins with {@link #acquiring}, may be {@link #contended} once, and ends
 * with {@link #acquired}, {@link #entered} or {@link #notAcquired}. Each hold that was
 * acquired ends with either {@link #released} or {@link #lost}. A thread that enters its
 * own lock again makes no new attempt.
 * <p>
 * The methods are called after the fact, on the threads of callers, of the store and of
 * the timer that renews leases. So they must be quick and must not block. Their
 * exceptions are logged and have no other effect.
 *
 * @since 0.1.0
 */
public interface LockListener {

	/**
	 * Return whether to call this listener. Asked whenever the locks start. Without an
	 * active listener, nothing is measured.
	 * @return whether to call the other methods until the locks stop
	 */
	default boolean isActive() {
		return true;
	}

	/**
	 * Estimate the heap that this listener occupies while a lock is held.
	 * @param spec the lock
	 * @return the size in bytes
	 * @hidden
	 */
	@InternalApi
	default int bytesPerHold(LockSpec spec) {
		return 0;
	}

	/**
	 * A caller asks for a lock. Called on the thread of the caller.
	 * @param attempt the attempt
	 */
	default void acquiring(LockAttempt attempt) {
	}

	/**
	 * Another caller holds the lock.
	 * @param attempt the attempt
	 */
	default void contended(LockAttempt attempt) {
	}

	/**
	 * A lock was acquired.
	 * @param attempt the attempt
	 * @param hold the hold that begins
	 * @param waited how long the attempt took
	 */
	default void acquired(LockAttempt attempt, LockHold hold, Duration waited) {
	}

	/**
	 * A subscription has waited for its turn, and has entered the lock that the
	 * subscription or transaction around it holds. No hold begins.
	 * @param attempt the attempt
	 * @param waited how long the attempt took
	 */
	default void entered(LockAttempt attempt, Duration waited) {
	}

	/**
	 * A lock was not acquired.
	 * @param attempt the attempt
	 * @param failure the reason, or null if another caller held the lock until the wait
	 * time was over
	 * @param waited how long the attempt took
	 */
	default void notAcquired(LockAttempt attempt, @Nullable LockException failure, Duration waited) {
	}

	/**
	 * The lease of a hold was renewed.
	 * @param hold the hold
	 */
	default void renewed(LockHold hold) {
	}

	/**
	 * The lease of a hold could not be renewed. The renewal is repeated until the lease
	 * ends.
	 * @param hold the hold
	 * @param failure the reason, or null if the store did not know the holder of the lock
	 */
	default void renewalFailed(LockHold hold, @Nullable Throwable failure) {
	}

	/**
	 * A lock was released.
	 * @param hold the hold that has ended
	 * @param outcome {@link ReleaseOutcome#RELEASED}, {@link ReleaseOutcome#KEPT} or
	 * {@link ReleaseOutcome#UNCONFIRMED}
	 * @param held how long it was held
	 */
	default void released(LockHold hold, ReleaseOutcome outcome, Duration held) {
	}

	/**
	 * A lock was lost. Other callers may hold it while the body of its holder still runs.
	 * @param hold the hold that has ended
	 * @param reason the reason
	 * @param held how long it was held
	 */
	default void lost(LockHold hold, String reason, Duration held) {
	}

	/**
	 * A call of the store has failed.
	 * @param failure the failure
	 */
	default void storeFailed(LockStoreException failure) {
	}

	/**
	 * The store has become unreliable: callers may not get their locks.
	 * @param failure the first failure
	 */
	default void storeDegraded(LockStoreException failure) {
	}

	/**
	 * The store replies reliably again.
	 * @param outage the length of the outage
	 */
	default void storeRecovered(Duration outage) {
	}

}
