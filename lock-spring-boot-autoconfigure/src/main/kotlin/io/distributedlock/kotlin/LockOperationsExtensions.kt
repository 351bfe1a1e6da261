package io.distributedlock.kotlin

import io.distributedlock.LockLease
import io.distributedlock.LockOperations
import io.distributedlock.LockSpec

/**
 * Run a blocking action under a lock. This is [LockOperations.execute], with all its guarantees and exceptions.
 *
 * The lock belongs to the calling thread, so the action must not suspend. This function is not `inline`, which makes
 * the compiler refuse a suspension. In a coroutine, use [executeAndAwait].
 *
 * @param spec the lock and its settings
 * @param action the work under the lock
 * @return the result of the action
 * @since 0.1.0
 */
public fun <T> LockOperations.withLock(
	spec: LockSpec,
	action: (LockLease) -> T,
): T = execute<T, Throwable>(spec) { action(it) }
