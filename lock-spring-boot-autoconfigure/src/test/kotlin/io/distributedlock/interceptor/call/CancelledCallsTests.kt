package io.distributedlock.interceptor.call

import io.distributedlock.DistributedLock
import io.distributedlock.LockNotAcquiredException
import io.distributedlock.OnContention
import io.distributedlock.ScheduledLock
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.internal.LockTimer
import io.distributedlock.test.TestLocksAutoConfiguration
import io.distributedlock.testsupport.Patience.await
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.future.await
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.selects.select
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.BeforeEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import java.util.concurrent.CompletableFuture
import kotlin.concurrent.thread

/** Tests that a call which does not wait for its lock is not refused on account of its cancelled predecessor. */
@Timeout(30)
class CancelledCallsTests {
	private val context =
		AnnotationConfigApplicationContext(
			Index::class.java,
			TestLocksAutoConfiguration::class.java,
			DistributedLockAutoConfiguration::class.java,
		)

	private val index = context.getBean(Index::class.java)

	private val cleanUp = CompletableDeferred<Unit>()

	private val timePasses = CompletableFuture<Unit>()

	/** On a busy machine, the brief wait could otherwise run out. */
	@BeforeEach
	fun holdTimer() {
		LockTimer.SHARED.schedule({ timePasses.join() }, 0)
	}

	@AfterEach
	fun stop() {
		timePasses.complete(Unit)
		context.close()
	}

	@ParameterizedTest
	@EnumSource
	fun nextCallRunsAfterTheCancelledOne(form: Form) = runBlocking { assertRestarts(form) }

	@Test
	fun nextCallRunsInsideAnOuterCallWithTheSameLock() = runBlocking { index.build { assertRestarts(Form.NO_WAIT) } }

	@Test
	fun blockingCallRunsAfterTheCancelledOne() =
		runBlocking<Unit> {
			cancelInside(Form.NO_WAIT)
			val outcome = CompletableFuture<Boolean>()
			val caller = thread { outcome.complete(runCatching { index.read() }.isSuccess) }
			await().until { caller.state == Thread.State.WAITING || outcome.isDone }
			cleanUp.complete(Unit)
			assertThat(outcome.await()).isTrue()
		}

	@Test
	fun nextCallIsRefusedIfTheCancelledWorkOutlastsTheBriefWait() =
		runBlocking<Unit> {
			cancelInside(Form.NO_WAIT)
			timePasses.complete(Unit)
			assertThat(runCatching { index.build { } }.exceptionOrNull()).isInstanceOf(LockNotAcquiredException::class.java)
			cleanUp.complete(Unit)
		}

	@Test
	fun secondOfTwoNextCallsIsStillRefused() =
		runBlocking {
			cancelInside(Form.NO_WAIT)
			val holding = CompletableDeferred<Unit>()
			val calls =
				List(2) {
					begin {
						index.build {
							holding.complete(Unit)
							awaitCancellation()
						}
					}
				}
			cleanUp.complete(Unit)
			assertThat(select<Throwable?> { calls.forEach { call -> call.onAwait { it } } })
				.isInstanceOf(LockNotAcquiredException::class.java)
			holding.await()
			calls.forEach { it.cancelAndJoin() }
		}

	@Test
	fun cancelledWorkDoesNotWaitForItself() =
		runBlocking<Unit> {
			val reentered = CompletableDeferred<Boolean>()
			cancelInside(Form.NO_WAIT) { reentered.complete(runCatching { index.build { } }.isSuccess) }
			assertThat(reentered.await()).isTrue()
		}

	private suspend fun assertRestarts(form: Form) =
		coroutineScope<Unit> {
			val events = mutableListOf<String>()
			cancelInside(form) {
				cleanUp.await()
				events += "cleaned up"
			}
			begin { form.call(index) { events += "superseded" } }.cancelAndJoin()
			val latest = begin { form.call(index) { events += "latest" } }
			cleanUp.complete(Unit)
			assertThat(latest.await()).isNull()
			assertThat(events).containsExactly("cleaned up", "latest")
		}

	private fun CoroutineScope.begin(call: suspend () -> Unit) =
		async(start = CoroutineStart.UNDISPATCHED) { runCatching { call() }.exceptionOrNull() }

	private suspend fun cancelInside(
		form: Form,
		lastWork: suspend () -> Unit = { cleanUp.await() },
	) = coroutineScope {
		val inside = CompletableDeferred<Unit>()
		val caller =
			launch {
				form.call(index) {
					try {
						inside.complete(Unit)
						awaitCancellation()
					} finally {
						withContext(NonCancellable) { lastWork() }
					}
				}
			}
		inside.await()
		caller.cancelAndJoin()
	}

	enum class Form(
		val call: suspend Index.(suspend () -> Unit) -> Unit,
	) {
		NO_WAIT(Index::build),
		NO_WAITERS(Index::buildAlone),
		SKIP_WITH_MAX_HOLD(Index::refresh),
		SEVERAL_KEYS(Index::merge),
		ONCE(Index::buildOnce),
		JOB(Index::compact),
	}

	open class Index {
		@DistributedLock(name = "index", key = "1", waitTime = "0")
		open suspend fun build(work: suspend () -> Unit) = work()

		@DistributedLock(name = "index", key = "1", maxWaiters = "0")
		open suspend fun buildAlone(work: suspend () -> Unit) = work()

		@DistributedLock(name = "index", key = "1", waitTime = "0", maxHold = "1m", onContention = OnContention.SKIP)
		open suspend fun refresh(work: suspend () -> Unit) = work()

		@DistributedLock(name = "index", key = "{1, 2}", waitTime = "0")
		open suspend fun merge(work: suspend () -> Unit) = work()

		@DistributedLock(name = "index", key = "1", waitTime = "0", onceFor = "1m")
		open suspend fun buildOnce(work: suspend () -> Unit) = work()

		@ScheduledLock(name = "compaction", key = "1")
		open suspend fun compact(work: suspend () -> Unit) = work()

		@DistributedLock(name = "index", key = "1", waitTime = "0")
		open fun read() = Unit
	}
}
