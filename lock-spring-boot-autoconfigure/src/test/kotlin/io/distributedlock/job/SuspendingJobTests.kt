package io.distributedlock.job

import io.distributedlock.LockLease
import io.distributedlock.ScheduledLock
import io.distributedlock.memory.MemoryLockStore
import io.distributedlock.testsupport.OwnLog
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.ReactorContext
import org.assertj.core.api.Assertions.assertThat
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.api.extension.ExtendWith
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import org.springframework.scheduling.annotation.Scheduled
import java.time.Duration
import java.time.Instant
import java.time.InstantSource
import java.util.concurrent.atomic.AtomicInteger
import java.util.concurrent.atomic.AtomicLong
import java.util.function.Supplier

/**
 * A suspending function as a scheduled job.
 */
@Timeout(120)
@Tag("full")
class SuspendingJobTests {

	private val store = MemoryLockStore()

	private val runs = AtomicInteger()

	private val begun = CompletableDeferred<Unit>()

	private val ahead = AtomicLong()

	@Test
	fun runsOnceForItsScheduleAndForEachManualInvocation() {
		start().use { a ->
			start().use { b ->
				listOf(a, b, a, b).forEach { it.getBean(ManualScheduler::class.java).fire("run") }
				assertThat(runs).hasValue(2)
				assertThat(JobApplication.status(b, "job").outcome()).isEqualTo("succeeded")
				runBlocking { b.getBean(Work::class.java).run() }
				assertThat(runs).hasValue(3)
			}
		}
	}

	@Test
	fun valueClassInTheKeyKeepsItsTextWithAWarning() {
		start().use { context ->
			OwnLog().use { log ->
				val work = context.getBean(Work::class.java)
				assertThat(work.runFor(7u)).isEqualTo("tenants::7")
				assertThat(log.warnings()).isEmpty()
				repeat(2) { assertThat(work.runFor(UInt.MAX_VALUE)).isEqualTo("tenants::4294967295") }
				assertThat(log.warnings().single()).contains("the records of a job are stored under that text")
			}
		}
	}

	@Test
	@ExtendWith(OutputCaptureExtension::class)
	fun runThatHangsIsReported(output: CapturedOutput) {
		start().use { context ->
			runBlocking {
				val run = launch { context.getBean(Work::class.java).hang() }
				begun.await()
				ahead.set(Duration.ofHours(25).toNanos())
				await().atMost(Duration.ofMinutes(1)).until { "Job 'hung' has been running for" in output.toString() }
				run.cancelAndJoin()
			}
		}
	}

	@Test
	fun failedRunIsRetried() {
		SimulatedDeployment().use { world ->
			val instance = world.add()
			instance.context.registerBean("work", RetriedWork::class.java, Supplier { RetriedWork(runs) })
			instance.context.refresh()
			for ((minute, outcome) in listOf(0 to "failed", 5 to "succeeded")) {
				world.skipTo(minute)
				await().atMost(Duration.ofMinutes(1)).until {
					instance.act()
					instance.jobs().statuses().single().outcome() == outcome
				}
			}
			assertThat(runs).hasValue(2)
		}
	}

	@Test
	fun startedRunGetsItsDueTime() {
		JobApplication.start({
			it.registerBean("work", StartedWork::class.java, Supplier { StartedWork() })
		}, "distributed-lock.store=memory").use { context ->
			val due = context.getBean(JobOperations::class.java).start("job").join()
			assertThat(due).isEqualTo(LeapDay.last())
			assertThat(runBlocking { context.getBean(StartedWork::class.java).dueTime.await() }).isEqualTo(due)
		}
	}

	private fun start() = JobApplication.start({ context ->
		JobApplication.setClock(context) { System.nanoTime() + ahead.get() }
		context.beanFactory.registerSingleton("store", store)
		context.beanFactory.registerSingleton("taskScheduler", ManualScheduler(InstantSource.system()))
		context.registerBean("work", Work::class.java, Supplier { Work(runs, begun) })
	})

	open class StartedWork {

		open val dueTime = CompletableDeferred<Instant>()

		@Scheduled(cron = LeapDay.CRON, zone = "UTC")
		@ScheduledLock(name = "job")
		open suspend fun run() {
			delay(1)
			dueTime.complete(currentCoroutineContext()[ReactorContext]!!.context.get(DueTime.CONTEXT_KEY))
		}

	}

	open class RetriedWork(private val runs: AtomicInteger) {

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "job", retryFor = "6h")
		open suspend fun run() {
			delay(1)
			check(runs.incrementAndGet() > 1)
		}

	}

	open class Work(private val runs: AtomicInteger, private val begun: CompletableDeferred<Unit>) {

		@Scheduled(fixedDelayString = "24h")
		@ScheduledLock(name = "job")
		open suspend fun run() {
			delay(1)
			runs.incrementAndGet()
		}

		@Scheduled(fixedDelayString = "24h")
		@ScheduledLock(name = "hung")
		open suspend fun hang() {
			begun.complete(Unit)
			awaitCancellation()
		}

		@ScheduledLock(name = "tenants", key = "#tenant")
		open fun runFor(tenant: UInt?): String? = LockLease.current().get().key()

	}

}
