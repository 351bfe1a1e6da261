package io.distributedlock.kotlin

import io.distributedlock.InvalidLockKeyException
import io.distributedlock.LockLease
import io.distributedlock.LockSpec
import io.distributedlock.engine.LockSettings
import io.distributedlock.engine.LockTemplate
import io.distributedlock.memory.MemoryLockStore
import io.distributedlock.testsupport.OwnLog
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.launch
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import java.io.IOException
import java.util.UUID
import kotlin.reflect.jvm.kotlinFunction

/** Tests the locks of a thread, as Kotlin code takes them. */
@Tag("internals")
class BlockingCallsTests {
	private val log = OwnLog()

	private val locks = LockTemplate(MemoryLockStore(), LockSettings.defaults()).apply { start() }

	private val lock = LockSpec.of("wallet", 1)

	@AfterEach
	fun stop() {
		locks.stop()
		log.close()
	}

	@Test
	fun withLockIsReentrantAndReturnsTheResult() {
		assertThat(locks.withLock(lock) { locks.withLock(lock) { LockLease.ensureCurrent().key() } }).isEqualTo("wallet::1")
		assertThat(locks.withLock<String?>(lock) { null }).isNull()
		assertThat(locks.inspect(lock).held()).isFalse()
	}

	@Test
	fun withLockThrowsTheExceptionUnchangedAfterTheRelease() {
		val failure = IOException("declined")
		assertThatThrownBy { locks.withLock(lock) { throw failure } }.isSameAs(failure)
		assertThat(locks.inspect(lock).held()).isFalse()
	}

	@Test
	fun withLockIsNotInlineSoItsBlockCannotSuspend() {
		val extensions = Class.forName("io.distributedlock.kotlin.LockOperationsExtensionsKt")
		val function = extensions.methods.single { it.name == "withLock" }
		assertThat(function.kotlinFunction?.isInline).isFalse()
	}

	@Test
	fun specificationsNeedNoCast() {
		val id = UUID(0, 7)
		assertThat(LockSpec.of("daily-report").key()).isEqualTo("daily-report")
		assertThat(LockSpec.of("daily-report" as String?).key()).isEqualTo("daily-report")
		assertThat(LockSpec.of("account::7").key()).isEqualTo("account::7")
		assertThat(LockSpec.of("account", 7)).isEqualTo(LockSpec.of("account", "7"))
		assertThat(LockSpec.of("account", "acme", 7L)).isEqualTo(LockSpec.of("account", *arrayOf("acme", "7")))
		assertThat(LockSpec.of("account", id).key()).isEqualTo("account::$id")
		assertThatThrownBy { LockSpec.of(null, "7") }.isInstanceOf(InvalidLockKeyException::class.java)
		assertThatThrownBy { LockSpec.of(null, id) }.isInstanceOf(InvalidLockKeyException::class.java)
	}

	@Test
	fun coroutineThatEntersTheLeaseOfASuspendedOneIsReportedOnce() {
		assertOneWarning { locks.acquire(lock).use { yield() } }
	}

	@Test
	fun soIsOneThatEntersSeveralLeases() {
		assertOneWarning { locks.acquireAll(listOf(lock, LockSpec.of("wallet", 2))).use { yield() } }
	}

	@Test
	fun soIsOneThatEntersALockOfTheJdk() {
		val jdkLock = locks.asLock(lock)
		assertOneWarning {
			jdkLock.lock()
			yield()
			jdkLock.unlock()
		}
	}

	@Test
	fun soIsOneAfterManyHarmlessReentries() {
		locks.acquire(lock).use { repeat(1500) { locks.withLock(lock) { } } }
		assertOneWarning(coroutines = 200) { locks.acquire(lock).use { yield() } }
	}

	@Test
	fun reentryThatCannotFollowASuspensionIsNotReported() {
		locks.acquire(lock).use { locks.withLock(lock) { } }
		runBlocking {
			locks.withLock(lock) { locks.acquire(lock).use { locks.withLock(lock) { } } }
			locks.acquire(lock).use { locks.withLock(LockSpec.of("wallet", 2)) { } }
		}
		assertThat(log.warnings()).isEmpty()
	}

	private fun assertOneWarning(
		coroutines: Int = 3,
		suspendUnderLock: suspend () -> Unit,
	) {
		runBlocking { repeat(coroutines) { launch { suspendUnderLock() } } }
		assertThat(log.warnings()).singleElement().asString().contains("re-entered lock 'wallet::1'", "executeAndAwait")
	}
}
