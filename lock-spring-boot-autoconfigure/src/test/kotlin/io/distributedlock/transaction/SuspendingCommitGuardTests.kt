package io.distributedlock.transaction

import io.distributedlock.DistributedLock
import io.distributedlock.LockLease
import io.distributedlock.LockLostException
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.engine.LockTemplate
import io.distributedlock.testsupport.runBlocking
import io.distributedlock.transaction.ReactiveTransactionScopesTests.RecordingTransactions
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.flow
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatExceptionOfType
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional
import org.springframework.transaction.reactive.TransactionalOperator
import org.springframework.transaction.reactive.executeAndAwait
import org.springframework.transaction.reactive.transactional
import reactor.core.publisher.Mono
import java.util.concurrent.atomic.AtomicInteger

/** Tests what `docs/asynchronous.md` says of a suspending function that loses its lock in a transaction. */
@Timeout(60)
class SuspendingCommitGuardTests {
	private val commits = AtomicInteger()

	private val manager = RecordingTransactions().apply { beforeCommit = Mono.fromRunnable { commits.incrementAndGet() } }

	private val application =
		ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration::class.java))
			.withPropertyValues("distributed-lock.store=memory")
			.withBean(RecordingTransactions::class.java, { manager })
			.withBean(TransactionalOperator::class.java, { TransactionalOperator.create(manager) })
			.withUserConfiguration(Transactions::class.java, Writer::class.java, Orders::class.java)

	@ParameterizedTest
	@EnumSource
	fun transactionalOnTheLockedFunctionPreventsTheCommit(inner: Inner) {
		application.run { context ->
			assertThatExceptionOfType(LockLostException::class.java)
				.isThrownBy { runBlocking { context.getBean(Orders::class.java).guarded(inner, null) } }
		}
		assertThat(commits).hasValue(0)
	}

	@ParameterizedTest
	@EnumSource
	fun transactionThatBeginsInsideTheFunctionCommits(inner: Inner) {
		application.run { context -> runBlocking { context.getBean(Orders::class.java).unguarded(inner, null) } }
		assertThat(commits).hasValue(1)
	}

	enum class Inner { BEAN, OPERATOR, FLOW }

	@EnableTransactionManagement
	class Transactions

	open class Writer {
		@Transactional
		open suspend fun write(work: suspend () -> Unit) = work()
	}

	open class Orders(
		private val locks: LockTemplate,
		private val writer: Writer,
		private val operator: TransactionalOperator,
	) {
		@DistributedLock(name = "order")
		@Transactional
		open suspend fun guarded(
			inner: Inner,
			lease: LockLease?,
		) = unguarded(inner, lease)

		@DistributedLock(name = "order")
		open suspend fun unguarded(
			inner: Inner,
			lease: LockLease?,
		) {
			when (inner) {
				Inner.BEAN -> writer.write { lose(lease) }
				Inner.OPERATOR -> operator.executeAndAwait { lose(lease) }
				Inner.FLOW -> flow { emit(lose(lease)) }.transactional(operator).collect()
			}
		}

		private suspend fun lose(lease: LockLease?) {
			val lost = CompletableDeferred<Unit>()
			checkNotNull(lease).onLost { lost.complete(Unit) }
			locks.forceRelease(lease.key())
			lost.await()
		}
	}
}
