package io.distributedlock.interceptor.call

import io.distributedlock.DistributedLock
import io.distributedlock.LockSpec
import io.distributedlock.OnContention
import io.distributedlock.ScheduledLock
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.engine.LockSettings
import io.distributedlock.engine.LockTemplate
import io.distributedlock.engine.StoppableClock
import io.distributedlock.internal.LockTimer
import io.distributedlock.kotlin.executeAndAwait
import io.distributedlock.memory.MemoryLockStore
import io.distributedlock.testsupport.Patience.await
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.BeforeEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.boot.test.util.TestPropertyValues
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.function.Supplier

/** Tests that a call which does not wait for its lock is not refused on account of its cancelled predecessor. */
@Timeout(30)
class CancelledCallsTests {
	private val locks = StoppableClock.suspendedTemplate(MemoryLockStore(), LockSettings.defaults())

	private val context =
		AnnotationConfigApplicationContext().apply {
			TestPropertyValues.of("distributed-lock.store=memory").applyTo(this)
			registerBean(LockTemplate::class.java, Supplier { locks })
			register(Index::class.java, DistributedLockAutoConfiguration::class.java)
			refresh()
		}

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
	fun blockRunsAfterTheCancelledCall() =
		runBlocking<Unit> {
			cancelInside(Form.NO_WAIT)
			val next = begin { locks.executeAndAwait(LockSpec.of("index", 1).withWaitTime(Duration.ZERO)) { } }
			cleanUp.complete(Unit)
			assertThat(next.await()).isNull()
		}

	@Test
	fun callsStopWaitingIfTheCancelledWorkOutlastsTheBriefWait() =
		runBlocking<Unit> {
			cancelInside(Form.NO_WAIT)
			timePasses.complete(Unit)
			// Only a call that is still waiting can be cancelled
			await().atMost(Duration.ofSeconds(20)).until {
				!locks.tryAcquireAsync(LockSpec.of("index", 1).withWaitTime(Duration.ZERO)).cancel(true)
			}
			assertThat(locks.inspect(LockSpec.of("index", 1)).held()).isTrue()
			cleanUp.complete(Unit)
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
	}
}
