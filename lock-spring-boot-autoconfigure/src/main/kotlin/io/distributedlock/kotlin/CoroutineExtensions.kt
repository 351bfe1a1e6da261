// Apart from withLock, so that an application without coroutines never loads this file's class
package io.distributedlock.kotlin

import io.distributedlock.LockException
import io.distributedlock.LockLease
import io.distributedlock.LockOperations
import io.distributedlock.LockSpec
import io.distributedlock.OnLost
import io.distributedlock.ThreadBoundLease
import io.distributedlock.internal.LockedCoroutines
import io.distributedlock.internal.ReleasingFuture
import io.distributedlock.transaction.ReactiveTransactionScopes
import io.distributedlock.transaction.ThreadTransactions
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.future.await
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.ReactorContext
import kotlinx.coroutines.withContext
import org.springframework.util.ClassUtils
import java.util.concurrent.CompletionStage
import kotlin.coroutines.Continuation
import kotlin.coroutines.CoroutineContext
import kotlin.coroutines.intrinsics.startCoroutineUninterceptedOrReturn
import kotlin.coroutines.intrinsics.suspendCoroutineUninterceptedOrReturn

private val transactionsPresent = isPresent("org.springframework.transaction.TransactionManager")

private val reactorContextPresent = isPresent("kotlinx.coroutines.reactor.ReactorContext")

/**
 * Run a suspending action under a lock, in the caller's coroutine context and without blocking a thread.
 *
 * The lock is released when the action has ended, also after a cancellation. A failed release never hides the result
 * or the exception of the action. A coroutine that the action launches in an outer scope runs without the lock.
 *
 * A cancelled action does not wait for a `suspend` function of a proxied bean. The lock is kept until that function has
 * ended, for at most 30 seconds, while the caller continues after at most 100 ms.
 *
 * The lease belongs to no thread, like that of [LockOperations.acquireAsync]:
 * - It is not reentrant. A nested call for the same key waits like any other caller, so for an exclusive lock it fails
 *   when its wait time is over.
 * - It cannot be fenced, reloads no JPA entity, and is not checked at a commit. Call [LockLease.ensureHeld] at the end
 *   of a transaction inside the action.
 * - With [OnLost.INTERRUPT], its loss cancels the action, and the caller gets a
 *   [LockLostException][io.distributedlock.LockLostException].
 *
 * A cancelled coroutine does not wait for the commit of a reactive transaction. So run such a transaction in
 * `withContext(NonCancellable)`, or the lock may be released while the commit is under way.
 *
 * @param spec the lock and its settings
 * @param action the work under the lock
 * @return the result of the action, after the release
 * @throws IllegalStateException if the lock is fenced, or if the caller's Reactor context or the current thread has an
 * open transaction, whose commit would follow the release
 * @throws io.distributedlock.LockNotAcquiredException if another caller held the lock until the wait time was over
 * @throws io.distributedlock.LockStoreException if the store refused the command, or gave no reply in that time
 * @since 0.1.0
 */
public suspend fun <T> LockOperations.executeAndAwait(
	spec: LockSpec,
	action: suspend (LockLease) -> T,
): T {
	val context = currentCoroutineContext()
	context.ensureActive()
	check(!hasOpenTransaction(context)) {
		"Lock '${LockException.printable(spec.key())}': executeAndAwait was called inside a transaction, and would " +
			"release the lock before the commit. Put the transaction inside the block, in " +
			"withContext(NonCancellable) if it is reactive, or use @DistributedLock."
	}
	val lease = awaitLease(spec)
	val key = LockException.printable(spec.key())
	val coroutines = LockedCoroutines(key)
	try {
		return coroutines.runWatched {
			if (spec.onLost() == OnLost.INTERRUPT) runUntilLost(lease, action) else action(lease)
		}
	} finally {
		withContext(NonCancellable) { coroutines.outlast { release(key, lease) }.await() }
	}
}

// withContext would begin a scope, which waits for its children and drops the result of a cancelled block
@Suppress("UNCHECKED_CAST")
private suspend fun <T> LockedCoroutines.runWatched(block: suspend () -> T): T =
	suspendCoroutineUninterceptedOrReturn { block.startCoroutineUninterceptedOrReturn(watch(it) as Continuation<T>) }

private fun hasOpenTransaction(context: CoroutineContext): Boolean {
	if (!transactionsPresent) {
		return false
	}
	val subscriber = if (reactorContextPresent) context[ReactorContext]?.context else null
	return ThreadTransactions.hasOpenTransaction() ||
		(subscriber != null && ReactiveTransactionScopes.hasOpenTransaction(subscriber))
}

private suspend fun LockOperations.awaitLease(spec: LockSpec): LockLease {
	val acquisition = acquireAsync(spec)
	try {
		return acquisition.await()
	} catch (ex: Throwable) {
		// If the coroutine is cancelled after the grant but before it resumes, await drops the lease
		acquisition.thenAccept { ThreadBoundLease.discardAsync(it) }
		throw ex
	}
}

private suspend fun <T> runUntilLost(
	lease: LockLease,
	action: suspend (LockLease) -> T,
): T =
	coroutineScope {
		val lost = CompletableDeferred<Unit>()
		lease.onLost { lost.complete(Unit) }
		// The failure of this child cancels the action, and is thrown once the action has ended.
		// It is unconfined because locked code may occupy all threads of the caller's dispatcher
		val watch =
			launch(Dispatchers.Unconfined, CoroutineStart.UNDISPATCHED) {
				lost.await()
				lease.ensureHeld()
			}
		// Without the argument, the call would not link with coroutines before 1.11
		action(lease).also { watch.cancel(null) }
	}

private fun release(
	key: String,
	lease: LockLease,
): CompletionStage<*> =
	ThreadBoundLease.releaseAsync(lease).handle { _, failure ->
		failure?.let { ReleasingFuture.warnOfFailedRelease(key, it) }
	}

private fun isPresent(className: String) = ClassUtils.isPresent(className, LockOperations::class.java.classLoader)
