package io.distributedlock.kotlin

import io.distributedlock.LockLease
import io.distributedlock.LockLostException
import io.distributedlock.LockNotAcquiredException
import io.distributedlock.LockOperations
import io.distributedlock.LockSpec
import io.distributedlock.OnLost
import io.distributedlock.ReleaseOutcome
import io.distributedlock.engine.LockSettings
import io.distributedlock.engine.LockTemplate
import io.distributedlock.memory.MemoryLockStore
import io.distributedlock.testsupport.OwnLog
import io.distributedlock.testsupport.Patience.await
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineName
import kotlinx.coroutines.CoroutineStart.UNDISPATCHED
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import java.io.IOException
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CompletionStage

/** Tests for [executeAndAwait]. `runBlocking` has one thread, so a call that blocked it would hang its test. */
@Timeout(60)
@Tag("internals")
class ExecuteAndAwaitTests {
	private val locks = LockTemplate(MemoryLockStore(), LockSettings.defaults()).apply { start() }

	private val lock = LockSpec.of("wallet", 1).withWaitTime(Duration.ofMinutes(5))

	@AfterEach
	fun stop() = locks.stop()

	@Test
	fun blockRunsUnderTheLockInTheContextOfTheCaller() {
		val caller = Thread.currentThread()
		runBlocking(CoroutineName("deposit")) {
			val result =
				locks.executeAndAwait(lock) { lease ->
					yield()
					assertThat(lease.isHeld).isTrue()
					assertThat(Thread.currentThread()).isSameAs(caller)
					currentCoroutineContext()[CoroutineName]?.name
				}
			assertThat(result).isEqualTo("deposit")
			assertThat(locks.executeAndAwait<String?>(lock) { null }).isNull()
		}
		assertThat(isHeld()).isFalse()
	}

	@Test
	fun coroutinesOfOneThreadTakeTurns() {
		var balance = 0
		runBlocking {
			repeat(20) {
				launch {
					locks.executeAndAwait(lock) {
						val read = balance
						yield()
						balance = read + 1
					}
				}
			}
		}
		assertThat(balance).isEqualTo(20)
	}

	@Test
	fun exceptionOfTheBlockArrivesUnchangedAfterTheRelease() {
		val failure = IOException("declined")
		assertThat(failureOf { locks.executeAndAwait(lock) { throw failure } }).isSameAs(failure)
		assertThat(isHeld()).isFalse()
	}

	@Test
	fun nestedCallForTheSameKeyFindsTheLockBusy() {
		val failure =
			failureOf {
				locks.executeAndAwait(lock) {
					locks.executeAndAwait(lock.withWaitTime(Duration.ofMillis(20))) { error("The nested block ran") }
				}
			}
		assertThat(failure).isInstanceOf(LockNotAcquiredException::class.java)
		assertThat(isHeld()).isFalse()
	}

	@Test
	fun fencedLockIsRefused() {
		assertThat(failureOf { locks.executeAndAwait(lock.withFenced(true)) { } })
			.isInstanceOf(IllegalStateException::class.java)
			.hasMessageContaining("is fenced")
	}

	@Test
	fun cancelledCallerRequestsNoLock() {
		var requests = 0
		val counting = acquiring { locks.acquireAsync(it).also { requests++ } }
		runBlocking {
			launch {
				cancel()
				counting.executeAndAwait(lock) { }
			}
		}
		assertThat(requests).isZero()
	}

	@Test
	fun cancellationEndsTheWait() {
		locks.acquire(lock).use {
			runBlocking {
				val waiter = launch(start = UNDISPATCHED) { locks.executeAndAwait(lock) { error("The block ran") } }
				await().until { locks.activity(1).waiting() == 1 }
				waiter.cancelAndJoin()
			}
			await().until { locks.activity(1).waiting() == 0 }
		}
		assertThat(isHeld()).isFalse()
	}

	@Test
	fun cancellationBetweenGrantAndResumptionLeavesNoLockEvenWithAMinHold() {
		val grant = CompletableFuture<LockLease>()
		runBlocking {
			val caller = launch(start = UNDISPATCHED) { acquiring { grant }.executeAndAwait(lock) { error("The block ran") } }
			grant.complete(locks.acquireAsync(lock.withMinHold(Duration.ofHours(1))).join())
			caller.cancel(null)
		}
		await().until { !isHeld() }
	}

	@Test
	fun cancelledBlockKeepsTheLockUntilItsBlockingWorkHasEnded() {
		val begun = CompletableDeferred<LockLease>()
		val end = CompletableFuture<Unit>()
		runBlocking {
			val caller =
				launch {
					locks.executeAndAwait(lock) { lease ->
						withContext(Dispatchers.IO) {
							begun.complete(lease)
							end.join()
						}
					}
				}
			val lease = begun.await()
			caller.cancel(null)
			yield()
			val heldAfterCancellation = lease.isHeld
			end.complete(Unit)
			caller.join()
			assertThat(heldAfterCancellation).isTrue()
			assertThat(isHeld()).isFalse()
		}
	}

	@Test
	fun resultArrivesAfterTheReleaseEvenIfTheCallerIsCancelledMeanwhile() {
		val reply = CompletableFuture<ReleaseOutcome>()
		val slow = releasing { reply }
		var result: String? = null
		runBlocking {
			val caller = launch(start = UNDISPATCHED) { result = slow.executeAndAwait(lock) { "paid" } }
			caller.cancel(null)
			yield()
			assertThat(result).isNull()
			reply.complete(ReleaseOutcome.RELEASED)
		}
		assertThat(result).isEqualTo("paid")
	}

	@Test
	fun failedReleaseIsLoggedAndHidesNeitherResultNorException() {
		val faulty = releasing { throw IllegalStateException("The wrapper is broken") }
		val failure = IOException("declined")
		OwnLog().use { log ->
			assertThat(runBlocking { faulty.executeAndAwait(lock) { "paid" } }).isEqualTo("paid")
			assertThat(failureOf { faulty.executeAndAwait(lock) { throw failure } }).isSameAs(failure)
			assertThat(log.warnings()).hasSize(2).allMatch { it.startsWith("The release of lock 'wallet::1' has failed") }
		}
		assertThat(isHeld()).isFalse()
	}

	@Test
	fun lossCancelsTheBlockOnlyIfTheSpecificationAsksForAnInterrupt() {
		val interrupting = lock.withOnLost(OnLost.INTERRUPT)
		assertThat(runBlocking { locks.executeAndAwait(interrupting) { "paid" } }).isEqualTo("paid")
		val failure =
			failureOf {
				locks.executeAndAwait(interrupting) {
					locks.forceRelease(lock.key())
					awaitCancellation()
				}
			}
		assertThat(failure).isInstanceOf(LockLostException::class.java)
		runBlocking {
			val heldAtTheEnd =
				locks.executeAndAwait(lock) { lease ->
					val lost = CompletableDeferred<Unit>()
					lease.onLost { lost.complete(Unit) }
					locks.forceRelease(lock.key())
					lost.await()
					yield()
					lease.isHeld
				}
			assertThat(heldAtTheEnd).isFalse()
		}
	}

	private fun isHeld() = locks.inspect(lock).held()

	private fun failureOf(call: suspend () -> Any?) = runBlocking { runCatching { call() }.exceptionOrNull() }

	private fun acquiring(acquisition: (LockSpec) -> CompletableFuture<LockLease>): LockOperations =
		object : LockOperations by locks {
			override fun acquireAsync(spec: LockSpec) = acquisition(spec)
		}

	/** Return locks that are granted without a suspension, and whose leases have another asynchronous release. */
	private fun releasing(release: () -> CompletionStage<ReleaseOutcome>) =
		acquiring { spec ->
			CompletableFuture.completedFuture(
				object : LockLease by locks.acquireAsync(spec).join() {
					override fun releaseAsync() = release()
				},
			)
		}
}
