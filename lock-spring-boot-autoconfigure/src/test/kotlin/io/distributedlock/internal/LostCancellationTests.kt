package io.distributedlock.internal

import io.distributedlock.DistributedLock
import io.distributedlock.LockOperations
import io.distributedlock.LockSpec
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.future.await
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import org.aopalliance.intercept.MethodInterceptor
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.springframework.aop.framework.Advised
import org.springframework.boot.test.util.TestPropertyValues
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.atomic.AtomicInteger

/**
 * Tests a suspending function whose cancellation does not arrive. Reactor loses one only in a race, so advice inside
 * the lock swallows it here.
 */
@Timeout(60)
@Tag("internals")
class LostCancellationTests {
	private val context =
		AnnotationConfigApplicationContext().apply {
			TestPropertyValues.of("distributed-lock.store=memory").applyTo(this)
			register(Wallet::class.java, DistributedLockAutoConfiguration::class.java)
			refresh()
		}

	private val locks = context.getBean(LockOperations::class.java)

	private val subscribed = CompletableFuture<Unit>()

	private val start = CompletableFuture<Unit>()

	private val ended = CompletableFuture<Unit>()

	private val writes = AtomicInteger()

	private val wallet =
		context.getBean(Wallet::class.java).also { (it as Advised).addAdvice(swallowCancellation()) }

	@AfterEach
	fun stop() = context.close()

	@Test
	fun functionDoesNotBeginAfterItsLockWasReleased() {
		runBlocking {
			cancelAndStart(launch { wallet.deposit { writes.incrementAndGet() } })
		}
		assertThat(writes).hasValue(0)
	}

	@Test
	fun unconfinedFunctionEndsAtItsFirstSuspension() {
		runBlocking {
			val caller =
				launch(Dispatchers.Unconfined) { wallet.deposit { withContext(Dispatchers.IO) { writes.incrementAndGet() } } }
			cancelAndStart(caller)
		}
		assertThat(writes).hasValue(0)
	}

	@Test
	fun adviceMayShieldAFunctionThatHasBegun() {
		runBlocking {
			val begun = CompletableDeferred<Unit>()
			val gate = CompletableDeferred<Unit>()
			start.complete(Unit)
			val caller =
				launch {
					wallet.deposit {
						begun.complete(Unit)
						gate.await()
						withContext(Dispatchers.IO) { writes.incrementAndGet() }
					}
				}
			begun.await()
			caller.cancelAndJoin()
			gate.complete(Unit)
			ended.await()
		}
		assertThat(writes).hasValue(1)
	}

	private suspend fun cancelAndStart(caller: Job) {
		subscribed.await()
		caller.cancelAndJoin()
		locks.acquireAsync(LockSpec.of("wallet").withWaitTime(Duration.ofSeconds(20))).await().use {
			start.complete(Unit)
			ended.await()
		}
	}

	private fun swallowCancellation() =
		MethodInterceptor { invocation ->
			Mono
				.fromFuture(start)
				.doOnSubscribe { subscribed.complete(Unit) }
				.then(invocation.proceed() as Mono<*>)
				.doOnTerminate { ended.complete(Unit) }
				.cache()
		}

	open class Wallet {
		@DistributedLock(name = "wallet")
		open suspend fun deposit(work: suspend () -> Unit) = work()
	}
}
