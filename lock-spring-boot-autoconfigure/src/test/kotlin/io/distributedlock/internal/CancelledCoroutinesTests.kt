package io.distributedlock.internal

import io.distributedlock.DistributedLock
import io.distributedlock.DuplicateCallException
import io.distributedlock.LockLostException
import io.distributedlock.LockSpec
import io.distributedlock.OnLost
import io.distributedlock.ScheduledLock
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.engine.LockTemplate
import io.distributedlock.kotlin.executeAndAwait
import io.distributedlock.kotlin.withLock
import io.distributedlock.testsupport.Patience.await
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CopyableThreadContextElement
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.DelicateCoroutinesApi
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.asContextElement
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOn
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.api.extension.ExtendWith
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.aop.framework.ProxyFactory
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import org.springframework.boot.test.util.TestPropertyValues
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.TimeUnit
import kotlin.coroutines.AbstractCoroutineContextElement
import kotlin.coroutines.CoroutineContext

/** Tests that a lock outlasts the cancelled coroutines of its call, and changes nothing else about them. */
@Timeout(60)
@Tag("internals")
class CancelledCoroutinesTests {
	private val context =
		AnnotationConfigApplicationContext().apply {
			TestPropertyValues.of("distributed-lock.store=memory").applyTo(this)
			register(Wallet::class.java, DistributedLockAutoConfiguration::class.java)
			refresh()
		}

	private val locks = context.getBean(LockTemplate::class.java)

	private val wallet = context.getBean(Wallet::class.java)

	private val ledger = ProxyFactory(Ledger()).proxy as Ledger

	private val lock = LockSpec.of("wallet", 1)

	private val begun = CompletableDeferred<Unit>()

	private val gate = CompletableFuture<Unit>()

	@AfterEach
	fun stop() {
		gate.complete(Unit)
		context.close()
	}

	@ParameterizedTest
	@EnumSource
	fun lockOutlastsTheBlockingWorkOfACancelledCall(form: Form) =
		runBlocking {
			cancelOnceBegun { locked(form) { ledger.book { write() } } }
			assertHeldUntilTheWorkEnds(form)
		}

	@ParameterizedTest
	@EnumSource(names = ["ANNOTATION", "BLOCK"])
	fun lockOutlastsWorkThatTheCallCancelsItself(form: Form) =
		runBlocking {
			locked(form) { cancelOnceBegun { ledger.book { write() } } }
			assertHeldUntilTheWorkEnds(form)
		}

	@ParameterizedTest
	@EnumSource(names = ["ANNOTATION", "BLOCK"])
	fun lockOutlastsWorkInACopiedContext(form: Form) =
		runBlocking {
			cancelOnceBegun { locked(form) { withContext(Copyable()) { ledger.book { write() } } } }
			assertHeldUntilTheWorkEnds(form)
		}

	@Test
	fun lockOutlastsAChildThatCopiesTheContextOfTheCaller() =
		runBlocking(Copyable()) {
			cancelOnceBegun { locked(Form.BLOCK) { coroutineScope { launch { ledger.book { write() } } } } }
			assertHeldUntilTheWorkEnds(Form.BLOCK)
		}

	@ParameterizedTest
	@ValueSource(booleans = [false, true])
	fun successIsMarkedWhileCancelledWorkGoesOn(lost: Boolean) =
		runBlocking {
			wallet.depositOnce { cancelOnceBegun { ledger.book { write() } } }
			if (lost) {
				locks.forceRelease(lock.key())
			}
			assertThat(runCatching { wallet.depositOnce { } }.exceptionOrNull())
				.isInstanceOf(DuplicateCallException::class.java)
			if (!lost) {
				assertHeldUntilTheWorkEnds(Form.ONCE)
			}
		}

	@Test
	fun lockOutlastsNonCancellableWork() =
		runBlocking {
			cancelOnceBegun { wallet.deposit { withContext(NonCancellable) { write() } } }
			assertHeldUntilTheWorkEnds(Form.ANNOTATION)
		}

	@ParameterizedTest
	@EnumSource
	fun cooperativeFunctionFreesItsLock(form: Form) =
		runBlocking {
			cancelOnceBegun { locked(form) { ledger.book { suspendForever() } } }
			awaitFree(form)
		}

	@ParameterizedTest
	@EnumSource(names = ["ANNOTATION", "BLOCK"])
	fun backgroundWorkKeepsNoLock(form: Form) =
		runBlocking {
			cancelOnceBegun {
				locked(form) {
					CoroutineScope(currentCoroutineContext() + Job()).launch { ledger.book { write() } }
					awaitCancellation()
				}
			}
			awaitFree(form)
		}

	@Test
	fun blockingCallOnAnotherDispatcherGetsTheLockOfACancelledCall() =
		runBlocking<Unit> {
			cancelOnceBegun { wallet.deposit { withContext(Dispatchers.IO) { suspendForever() } } }
			val patient = lock.withWaitTime(Duration.ofSeconds(20))
			assertThat(withContext(Dispatchers.IO) { locks.withLock(patient) { it.isHeld } }).isTrue()
		}

	@Tag("full")
	@Tag("timed")
	@ParameterizedTest
	@EnumSource(names = ["ANNOTATION", "BLOCK"])
	fun callThatCancelsCooperativeWorkReturnsAfterItsRelease(form: Form) =
		runBlocking<Unit> {
			locked(form) {
				cancelOnceBegun {
					ledger.book {
						try {
							suspendForever()
						} finally {
							withContext(NonCancellable) { repeat(20) { yield() } }
						}
					}
				}
			}
			assertThat(locks.inspect(lock).held()).isFalse()
		}

	@Test
	fun callerLearnsOfALossWhileTheOtherLockOutlastsTheWork() =
		runBlocking {
			val call = async { runCatching { wallet.transfer(listOf(1, 2)) { write() } } }
			begun.await()
			locks.forceRelease("wallet::2")
			assertThat(call.await().exceptionOrNull()).isInstanceOf(LockLostException::class.java)
			assertHeldUntilTheWorkEnds(Form.ANNOTATION)
		}

	@Test
	fun lossCancelsABlockThatOccupiesItsDispatcher() {
		val result =
			runCatching {
				runBlocking {
					locks.executeAndAwait(lock.withOnLost(OnLost.INTERRUPT)) {
						val job = currentCoroutineContext().job
						locks.forceRelease(lock.key())
						await().until { job.isCancelled }
					}
				}
			}
		assertThat(result.exceptionOrNull()).isInstanceOf(LockLostException::class.java)
	}

	@Test
	@ExtendWith(OutputCaptureExtension::class)
	fun releaseWaitsOnlyUntilItsLimitAndThenWarns(output: CapturedOutput) =
		runBlocking<Unit> {
			val coroutines = LockedCoroutines("endless::1", Duration.ofMillis(1))
			val work = coroutines.watchFlow(flow<Unit> { write() }) as Flow<*>
			val call = launch { work.collect() }
			begun.await()
			call.cancel(null)
			val released = CompletableFuture<Unit>()
			coroutines.outlast { released.apply { complete(Unit) } }
			released.get(20, TimeUnit.SECONDS)
			gate.complete(Unit)
			assertThat(output.all).contains("Releasing lock 'endless::1' although a cancelled coroutine")
		}

	@Test
	fun shieldedCallWithOnceForRefusesItsDuplicate() =
		runBlocking<Unit> {
			val click = launch { withContext(NonCancellable) { wallet.depositOnce { write() } } }
			begun.await()
			click.cancel(null)
			gate.complete(Unit)
			click.join()
			assertThat(runCatching { wallet.depositOnce { } }.exceptionOrNull())
				.isInstanceOf(DuplicateCallException::class.java)
		}

	@Test
	fun blockDoesNotWaitForTheChildrenOfItsCaller() =
		runBlocking<Unit> {
			val sibling = locks.executeAndAwait(lock) { CoroutineScope(currentCoroutineContext()).launch { suspendForever() } }
			sibling.cancel(null)
			assertThat(locks.inspect(lock).held()).isFalse()
		}

	@Test
	fun cancelledBlockKeepsItsResult() {
		var result: String? = null
		runBlocking { launch { result = locks.executeAndAwait(lock) { "paid".also { cancel() } } } }
		assertThat(result).isEqualTo("paid")
	}

	@Test
	fun blockMayEmitIntoTheFlowOfItsCaller() =
		runBlocking<Unit> {
			val values =
				flow {
					locks.executeAndAwait(lock) { emit(1) }
					locks.executeAndAwait(lock.withOnLost(OnLost.INTERRUPT)) { emit(2) }
					emit(3)
				}
			assertThat(values.toList()).containsExactly(1, 2, 3)
		}

	@Test
	fun unconfinedCollectorFindsTheLockFreeAfterTheFirstValue() =
		runBlocking<Unit>(Dispatchers.Unconfined) {
			val values =
				flow {
					emit(Unit)
					awaitCancellation()
				}
			wallet.stream(values).first()
			assertThat(locks.inspect(lock).held()).isFalse()
		}

	@ParameterizedTest
	@EnumSource(names = ["ANNOTATION", "BLOCK"])
	fun threadLocalEndsWithItsWithContext(form: Form) =
		runBlocking<Unit> {
			val tenant = ThreadLocal<String>()
			withContext(tenant.asContextElement("acme")) {
				locked(form) {
					yield()
					assertThat(tenant.get()).isEqualTo("acme")
				}
			}
			assertThat(tenant.get()).isNull()
		}

	private suspend fun locked(
		form: Form,
		work: suspend () -> Unit,
	) = when (form) {
		Form.ANNOTATION -> wallet.deposit(work)
		Form.BLOCK -> locks.executeAndAwait(lock) { work() }
		Form.SEVERAL_KEYS -> wallet.transfer(listOf(1, 2), work)
		Form.REENTERED -> wallet.deposit { wallet.deposit(work) }
		Form.NESTED -> locks.executeAndAwait(LockSpec.of("wallet", 3)) { wallet.transfer(listOf(2)) { wallet.deposit(work) } }
		Form.ONCE -> wallet.depositOnce(work)
		Form.JOB -> wallet.settle(work)
		Form.FLOW -> wallet.stream(flow<Unit> { work() }.flowOn(Dispatchers.IO)).collect()
	}

	private suspend fun write() =
		withContext(Dispatchers.IO) {
			begun.complete(Unit)
			gate.get(50, TimeUnit.SECONDS)
		}

	private suspend fun suspendForever() {
		begun.complete(Unit)
		awaitCancellation()
	}

	private suspend fun cancelOnceBegun(call: suspend () -> Unit) =
		coroutineScope {
			val caller = launch { call() }
			begun.await()
			caller.cancelAndJoin()
		}

	private suspend fun assertHeldUntilTheWorkEnds(form: Form) {
		// Gives an early release the time to show
		delay(50)
		assertThat(form.locks).allMatch { locks.inspect(it).held() }
		gate.complete(Unit)
		awaitFree(form)
	}

	/** Gives up before the 30 seconds after which the lock is released anyway. */
	private suspend fun awaitFree(form: Form) =
		withContext(Dispatchers.IO) {
			await().atMost(Duration.ofSeconds(20)).until { form.locks.none { locks.inspect(it).held() } }
		}

	enum class Form(
		keys: Int = 1,
		val locks: List<LockSpec> = (1..keys).map { LockSpec.of("wallet", it) },
	) {
		ANNOTATION,
		BLOCK,
		SEVERAL_KEYS(2),
		REENTERED,
		NESTED(3),
		ONCE,
		JOB(locks = listOf(LockSpec.of("settlement", 1))),
		FLOW,
	}

	@OptIn(DelicateCoroutinesApi::class, ExperimentalCoroutinesApi::class)
	class Copyable :
		AbstractCoroutineContextElement(Copyable),
		CopyableThreadContextElement<Unit> {
		override fun updateThreadContext(context: CoroutineContext) = Unit

		override fun restoreThreadContext(
			context: CoroutineContext,
			oldState: Unit,
		) = Unit

		override fun copyForChild() = Copyable()

		override fun mergeForChild(overwritingElement: CoroutineContext.Element) = overwritingElement

		companion object : CoroutineContext.Key<Copyable>
	}

	open class Ledger {
		open suspend fun book(work: suspend () -> Unit) = work()
	}

	open class Wallet {
		@DistributedLock(name = "wallet", key = "1")
		open suspend fun deposit(work: suspend () -> Unit) = work()

		@DistributedLock(name = "wallet", key = "1", onceFor = "1m")
		open suspend fun depositOnce(work: suspend () -> Unit) = work()

		@DistributedLock(name = "wallet", key = "#p0", onLost = OnLost.INTERRUPT)
		open suspend fun transfer(
			ids: List<Int>,
			work: suspend () -> Unit,
		) = work()

		@ScheduledLock(name = "settlement", key = "1")
		open suspend fun settle(work: suspend () -> Unit) = work()

		@DistributedLock(name = "wallet", key = "1")
		open fun stream(values: Flow<Unit>) = values
	}
}
