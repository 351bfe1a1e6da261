package io.distributedlock.interceptor.selfcall

import io.distributedlock.DistributedLock
import io.distributedlock.interceptor.StartupWarnings
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test

/**
 * Tests for the search for calls that bypass the proxy, in the code that Kotlin generates.
 */
@Tag("internals")
class KotlinSelfInvocationsTests {

	@Test
	fun findsCallsWithDefaultArgumentsAndInCallbacks() {
		assertThat(StartupWarnings.selfInvocations(Blocking::class.java))
			.containsExactlyInAnyOrder(
				"defaults > pay (refused)",
				"lambda > pay (refused)",
				"reference > ship (refused)",
				"otherKey > pay",
			)
	}

	@Test
	fun followsKeysAcrossSuspensions() {
		assertThat(StartupWarnings.selfInvocations(Suspending::class.java))
			.containsExactlyInAnyOrder("unlocked > pay (refused)", "scoped > pay", "otherKey > pay")
	}

	open class Blocking {

		@DistributedLock(name = "order", key = "#p0")
		open fun pay(id: String, note: String = "") {
		}

		@DistributedLock(name = "order", key = "#p0")
		open fun ship(id: String) {
		}

		@DistributedLock(name = "order", key = "#p0")
		open fun locked(id: String) {
			pay(id)
			twice { pay(id, "again") }
			give(id, ::ship)
		}

		@DistributedLock(name = "order", key = "#p0")
		open fun otherKey(id: String, other: String) = pay(other, id)

		open fun defaults(id: String) = pay(id)

		open fun lambda(id: String) = twice { pay(id, "again") }

		open fun reference(id: String) = give(id, ::ship)

		private fun twice(action: () -> Unit) = repeat(2) { action() }

		private fun give(id: String, action: (String) -> Unit) = action(id)

	}

	open class Suspending {

		@DistributedLock(name = "order", key = "#p0")
		open suspend fun pay(id: Long) {
			yield()
			yield()
		}

		@DistributedLock(name = "order", key = "#p0")
		open suspend fun locked(id: Long) {
			yield()
			pay(id)
			helper(id)
			coroutineScope {
				yield()
				pay(id)
			}
			yield()
		}

		@DistributedLock(name = "order", key = "#p0")
		open suspend fun otherKey(id: Long) {
			yield()
			pay(id + 1)
		}

		open suspend fun unlocked(id: Long) {
			yield()
			pay(id)
		}

		open suspend fun scoped(id: Long) = coroutineScope { pay(id) }

		private suspend fun helper(id: Long) {
			yield()
			pay(id)
		}

	}

}
