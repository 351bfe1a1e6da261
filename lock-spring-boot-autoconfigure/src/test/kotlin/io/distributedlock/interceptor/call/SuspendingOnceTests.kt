package io.distributedlock.interceptor.call

import io.distributedlock.DistributedLock
import io.distributedlock.DuplicateCallException
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.launch
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout

/** Suspending functions with `onceFor`. */
@Timeout(60)
class SuspendingOnceTests {

	private val instances = TwoInstances()

	private val orders: Orders = instances.proxy(Orders())

	@AfterEach
	fun stop() = instances.stop()

	@Test
	fun onlyAFunctionThatReturnsRefusesTheNextCall() {
		assertThatThrownBy { runBlocking { orders.pay("1") { error("declined") } } }.hasMessage("declined")
		runBlocking {
			val running = CompletableDeferred<Unit>()
			val call = launch(Dispatchers.Default) {
				orders.pay("1") {
					running.complete(Unit)
					awaitCancellation()
				}
			}
			running.await()
			call.cancelAndJoin()
			assertThat(orders.pay("1") { "paid" }).isEqualTo("paid")
		}
		assertThatThrownBy { runBlocking { orders.pay("1") { "again" } } }
			.isInstanceOf(DuplicateCallException::class.java)
	}

	open class Orders {

		@DistributedLock(key = "#p0", waitTime = "30s", onceFor = "1m")
		open suspend fun pay(id: String, work: suspend () -> String): String = work()

	}

}
