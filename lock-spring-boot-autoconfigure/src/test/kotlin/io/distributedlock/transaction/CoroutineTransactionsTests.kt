package io.distributedlock.transaction

import io.distributedlock.LockOperations
import io.distributedlock.LockSpec
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.kotlin.executeAndAwait
import io.distributedlock.kotlin.withLock
import io.distributedlock.testsupport.runBlocking
import io.distributedlock.transaction.ReactiveTransactionScopesTests.RecordingTransactions
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.withContext
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatIllegalStateException
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.springframework.boot.test.util.TestPropertyValues
import org.springframework.context.annotation.AnnotationConfigApplicationContext
import org.springframework.jdbc.datasource.DataSourceTransactionManager
import org.springframework.jdbc.datasource.DriverManagerDataSource
import org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED
import org.springframework.transaction.reactive.TransactionalOperator
import org.springframework.transaction.reactive.executeAndAwait
import org.springframework.transaction.support.TransactionSynchronization
import org.springframework.transaction.support.TransactionSynchronizationManager.registerSynchronization
import org.springframework.transaction.support.TransactionTemplate
import java.util.function.Supplier

/** Tests that the extensions for Kotlin never release a lock before the commit of the caller's transaction. */
@Timeout(60)
class CoroutineTransactionsTests {
	private val context =
		AnnotationConfigApplicationContext().apply {
			TestPropertyValues.of("distributed-lock.store=memory").applyTo(this)
			for (name in listOf("orders", "audit")) {
				val manager = DataSourceTransactionManager(DriverManagerDataSource("jdbc:h2:mem:"))
				registerBean(name, DataSourceTransactionManager::class.java, Supplier { manager })
			}
			register(DistributedLockAutoConfiguration::class.java)
			refresh()
		}

	private val locks = context.getBean(LockOperations::class.java)

	private val lock = LockSpec.of("wallet", 1)

	private val reactiveManager = RecordingTransactions()

	private val reactive = TransactionalOperator.create(reactiveManager)

	@AfterEach
	fun stop() = context.close()

	@Test
	fun withLockKeepsTheLockUntilTheCommit() {
		transaction().executeWithoutResult {
			locks.withLock(lock) { }
			assertThat(isHeld()).isTrue()
		}
		assertThat(isHeld()).isFalse()
	}

	@Test
	fun transactionOfTheThreadIsRefused() {
		assertRefused { transaction().executeWithoutResult { runBlocking { deposit() } } }
	}

	@Test
	fun reactiveTransactionIsRefusedOnAnyThread() {
		assertRefused { runBlocking { reactive.executeAndAwait { deposit() } } }
		assertRefused { runBlocking { reactive.executeAndAwait { withContext(Dispatchers.IO) { deposit() } } } }
		assertRefused { reactive.transactional(mono { deposit() }).block() }
	}

	@Test
	fun suspendedTransactionIsNoObstacle() {
		val none = transaction().apply { propagationBehavior = PROPAGATION_NOT_SUPPORTED }
		assertThat(transaction().execute { none.execute { runBlocking { deposit() } } }).isEqualTo("paid")
	}

	@Test
	fun committedTransactionIsNoObstacleUnlessAnotherIsOpenAroundIt() {
		assertThat(depositAfterCommit()).isEqualTo("paid")
		assertRefused { transaction("audit").executeWithoutResult { depositAfterCommit() } }
	}

	@Test
	fun reactiveTransactionInsideTheBlockCommitsUnderTheLockDespiteACancellation() {
		val committing = CompletableDeferred<Unit>()
		val committed = CompletableDeferred<List<String>>()
		reactiveManager.beforeCommit =
			mono {
				committing.complete(Unit)
				committed.await()
			}
		runBlocking {
			val caller = launch { locks.executeAndAwait(lock) { withContext(NonCancellable) { reactive.executeAndAwait { } } } }
			committing.await()
			caller.cancel(null)
			yield()
			val heldDuringCommit = isHeld()
			committed.complete(emptyList())
			assertThat(heldDuringCommit).isTrue()
		}
		assertThat(isHeld()).isFalse()
	}

	private fun transaction(manager: String = "orders") =
		TransactionTemplate(context.getBean(manager, DataSourceTransactionManager::class.java))

	private suspend fun deposit() = locks.executeAndAwait(lock) { "paid" }

	private fun depositAfterCommit(): String? {
		var result: String? = null
		transaction().executeWithoutResult {
			registerSynchronization(
				object : TransactionSynchronization {
					override fun afterCommit() {
						result = runBlocking { deposit() }
					}
				},
			)
		}
		return result
	}

	/** The lock is busy, so a call that requested it first would end with another exception. */
	private fun assertRefused(call: () -> Unit) {
		locks.acquireAsync(lock).join().use {
			assertThatIllegalStateException()
				.isThrownBy(call)
				.withMessageContainingAll("wallet::1", "Put the transaction inside the block", "@DistributedLock")
		}
	}

	private fun isHeld() = locks.inspect(lock).held()
}
