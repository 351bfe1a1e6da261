package io.distributedlock.job;

import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

import io.distributedlock.LockFailureListener;
import io.distributedlock.LockStoreException;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.ScheduledLock;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.JobRecordStore;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.task.SyncTaskExecutor;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

/**
 * Due times at which the store fails.
 */
@ExtendWith(OutputCaptureExtension.class)
@Timeout(120)
class RetryTests {

	private static final Instant SIX = Instant.parse("2026-01-01T06:00:00Z");

	private static final CronTrigger DAILY = new CronTrigger("0 0 6 * * *", ZoneOffset.UTC);

	/**
	 * The number of tasks that the annotations of this class schedule.
	 */
	private static final int ANNOTATED = 9;

	private final MemoryLockStore memory = new MemoryLockStore();

	private final List<String> runs = new CopyOnWriteArrayList<>();

	private final List<GenericApplicationContext> instances = new ArrayList<>();

	private final AtomicInteger failures = new AtomicInteger();

	private volatile Instant now = SIX.minusSeconds(60);

	private volatile boolean down;

	private volatile boolean losesReplyToWrite;

	private volatile boolean forgetful;

	private volatile Consumer<String> body = (name) -> {
	};

	private BiConsumer<ScheduledTaskRegistrar, Work> tasksInCode = (registrar, work) -> {
	};

	@AfterEach
	void closeInstances() {
		this.instances.forEach(GenericApplicationContext::close);
	}

	@Test
	void oneOfTwoInstancesRunsEachKindOfJobWhenTheStoreIsBack() {
		List<String> jobs = List.of("daily", "hourly", "delayed", "async", "reactive");
		List<ManualScheduler> schedulers = List.of(start(), start());
		this.now = SIX;
		this.down = true;
		jobs.forEach((job) -> schedulers.forEach((scheduler) -> catchThrowable(() -> scheduler.fire(job))));
		patiently().until(() -> this.failures.get() == 2 * jobs.size());
		this.down = false;
		for (String job : jobs) {
			List<ManualScheduler.Entry> retries = schedulers.stream().map((each) -> awaitRetry(each, job)).toList();
			retries.get(0).fire();
			patiently().until(() -> JobApplication.status(this.instances.get(0), job).outcome().equals("succeeded"));
			retries.get(1).fire();
		}
		patiently().until(() -> this.failures.get() == 3 * jobs.size());
		assertThat(this.runs).isEqualTo(jobs);
	}

	@Test
	void loopGoesOnWithoutRepeatingATenantWhoseRecordIsLost() {
		ManualScheduler scheduler = start();
		this.now = SIX;
		this.body = (name) -> this.down = true;
		assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> scheduler.fire("loop"));
		this.body = (name) -> assertThat(DueTime.current()).contains(SIX);
		this.forgetful = true;
		this.down = false;
		awaitRetry(scheduler, "loop").fire();
		assertThat(this.runs).containsExactly("a", "b", "c");
	}

	@Test
	void methodReferenceToAJobIsTriedAgain() {
		this.tasksInCode = (registrar, work) -> {
			registrar.addTriggerTask(work::inCode, DAILY);
			registrar.addTriggerTask(work::asyncInCode, DAILY);
		};
		ManualScheduler scheduler = start();
		this.now = SIX;
		this.down = true;
		lambdas(scheduler).forEach((entry) -> catchThrowable(entry::fire));
		this.down = false;
		patiently().until(() -> scheduler.entries.size() == ANNOTATED + 4);
		List.copyOf(scheduler.entries).stream().skip(ANNOTATED + 2).forEach(ManualScheduler.Entry::fire);
		assertThat(this.runs).containsExactlyInAnyOrder("in-code", "async-in-code");
	}

	@Test
	void taskWithOtherCodeIsNotRepeatedButCausesAWarning(CapturedOutput output) {
		this.tasksInCode = (registrar, work) -> {
			registrar.addTriggerTask(() -> {
				this.runs.add("loop");
				List.of("a", "b").forEach(work::ship);
			}, DAILY);
			// These references lead to a proxy, but not to a job
			registrar.addTriggerTask(work::first, DAILY);
			registrar.addTriggerTask(work::second, DAILY);
			this.body = (name) -> Map
				.<String, Runnable>of("first", work::inCode, "second", () -> work.reactive().block())
				.get(name)
				.run();
		};
		ManualScheduler scheduler = start();
		this.now = SIX;
		this.down = true;
		lambdas(scheduler)
			.forEach((entry) -> assertThatExceptionOfType(LockStoreException.class).isThrownBy(entry::fire));
		for (String job : List.of("shipping::a", "in-code", "reactive")) {
			assertThat(output).contains(
					"Job '%s' is not tried again for its due time %s, because that would repeat".formatted(job, SIX),
					"set retryCallingTask");
		}
		catchThrowable(() -> scheduler.fire("daily"));
		this.down = false;
		// The others failed earlier, so their retries would be there, too
		awaitRetry(scheduler, "daily");
		assertThat(scheduler.entries).hasSize(ANNOTATED + 4);
		assertThat(this.runs).containsExactly("loop", "first", "second");
	}

	@Test
	void claimWhoseReplyWasLostIsUsedOnlyByItsOwnInstance() {
		ManualScheduler first = start();
		ManualScheduler second = start();
		this.now = SIX;
		this.losesReplyToWrite = true;
		assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> first.fire("daily"));
		this.losesReplyToWrite = false;
		second.fire("daily");
		assertThat(this.runs).isEmpty();
		awaitRetry(first, "daily").fire();
		assertThat(this.runs).containsExactly("daily");
	}

	@Test
	void retryThatFindsTheLockBusyIsTriedAgain() {
		ManualScheduler scheduler = failAtSix("daily");
		ManualScheduler.Entry retry = awaitRetry(scheduler, "daily");
		LeaseRequest leftOver = new LeaseRequest("daily", "timed-out", Duration.ofMinutes(1));
		this.memory.acquire(leftOver, false);
		retry.fire();
		assertThat(this.runs).isEmpty();
		this.memory.release(leftOver);
		awaitRetry(scheduler, "daily").fire();
		assertThat(this.runs).containsExactly("daily");
	}

	@Test
	void retryEndsAtTheNextDueTime(CapturedOutput output) {
		ManualScheduler.Entry retry = awaitRetry(failAtSix("daily"), "daily");
		this.now = SIX.plus(Duration.ofDays(1));
		retry.fire();
		assertThat(this.runs).isEmpty();
		assertThat(output).contains("Job 'daily' is not tried again for its due time " + SIX, "next due time has come");
	}

	@Test
	@Tag("full")
	void retryEndsWithTheGracePeriod(CapturedOutput output) {
		failAtSix("daily", "distributed-lock.job-grace-period=1ms");
		patiently().until(() -> output.toString().contains("'distributed-lock.job-grace-period' is over"));
		assertThat(this.runs).isEmpty();
	}

	@Test
	void taskIsNotRepeatedIfAnotherOfItsJobsRanUnlocked(CapturedOutput output) {
		failAtSix("mixed");
		patiently().until(() -> output.toString().contains("its task might repeat another run"));
		assertThat(this.runs).containsExactly("unlocked");
	}

	@Test
	void nothingElseIsTriedAgain() {
		ManualScheduler turnedOff = failAtSix("daily", "distributed-lock.job-grace-period=0");
		this.now = SIX.minusSeconds(60);
		ManualScheduler scheduler = start();
		this.now = SIX;
		this.body = (name) -> {
			throw new LockStoreException("Another lock of the job's body", null);
		};
		catchThrowable(() -> scheduler.fire("hourly"));
		this.down = true;
		scheduler.fire("skipping");
		assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> scheduler.fire("taskWithOtherCode"));
		catchThrowable(this.instances.get(1).getBean(Work.class)::delayed);
		catchThrowable(() -> scheduler.fire("daily"));
		this.down = false;
		// The others failed earlier, so their retries would be there, too
		awaitRetry(scheduler, "daily");
		assertThat(scheduler.entries).hasSize(turnedOff.entries.size() + 1).hasSize(ANNOTATED + 1);
	}

	private ManualScheduler failAtSix(String task, String... properties) {
		ManualScheduler scheduler = start(properties);
		this.now = SIX;
		this.down = true;
		assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> scheduler.fire(task));
		this.down = false;
		return scheduler;
	}

	/**
	 * Return the open one-time task that follows those of the annotations.
	 */
	private static ManualScheduler.Entry awaitRetry(ManualScheduler scheduler, String task) {
		return patiently()
			.until(() -> scheduler.entries.stream()
				.skip(ANNOTATED)
				.filter((entry) -> entry.due != null && entry.task.toString().endsWith("." + task))
				.findAny(), Optional::isPresent)
			.orElseThrow();
	}

	private static List<ManualScheduler.Entry> lambdas(ManualScheduler scheduler) {
		return scheduler.entries.stream().filter((entry) -> entry.task.toString().contains("$$Lambda")).toList();
	}

	private static ConditionFactory patiently() {
		return await().pollInterval(Duration.ofMillis(10)).atMost(Duration.ofMinutes(1));
	}

	private ManualScheduler start(String... properties) {
		ManualScheduler scheduler = new ManualScheduler(() -> this.now);
		this.instances.add(JobApplication.start((beans) -> {
			beans.registerBean(LockStore.class, () -> failing(LockStore.class, this.memory));
			beans.registerBean(ManualScheduler.class, () -> scheduler);
			beans.registerBean("taskExecutor", SyncTaskExecutor.class);
			beans.registerBean(LockFailureListener.class, () -> (failure) -> this.failures.incrementAndGet());
			beans.registerBean(Loops.class);
			beans.registerBean(SchedulingConfigurer.class,
					() -> (registrar) -> this.tasksInCode.accept(registrar, beans.getBean(Work.class)));
			beans.registerBean(Work.class, () -> new Work((name) -> {
				this.runs.add(name);
				this.body.accept(name);
			}));
		}, properties));
		return scheduler;
	}

	private <T> T failing(Class<T> type, T target) {
		return type.cast(Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] { type },
				(proxy, method, arguments) -> {
					String name = method.getName();
					if (this.down && List.of("acquire", "read", "write").contains(name)) {
						return unavailable();
					}
					Object result = method.invoke(target, arguments);
					if (name.equals("read") && this.forgetful) {
						return ((CompletionStage<?>) result).thenApply(JobRecordStore.Snapshot.class::cast)
							.thenApply((found) -> new JobRecordStore.Snapshot(found.version(), "", found.holder(),
									found.time()));
					}
					if (name.equals("write") && this.losesReplyToWrite) {
						return unavailable();
					}
					return (result instanceof JobRecordStore records) ? failing(JobRecordStore.class, records) : result;
				}));
	}

	private static CompletableFuture<?> unavailable() {
		return CompletableFuture.failedFuture(new LockStoreException("Down on purpose", null));
	}

	static class Loops {

		private final Work work;

		Loops(Work work) {
			this.work = work;
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		void loop() {
			List.of("a", "b", "c").forEach(this.work::bill);
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		void mixed() {
			this.work.unlocked();
			this.work.bill("a");
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		void taskWithOtherCode() {
			this.work.inCode();
		}

	}

	static class Work {

		private final Consumer<String> body;

		Work(Consumer<String> body) {
			this.body = body;
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "daily")
		void daily() {
			this.body.accept("daily");
		}

		@Scheduled(fixedRateString = "1h", initialDelayString = "1m")
		@ScheduledLock(name = "hourly")
		void hourly() {
			this.body.accept("hourly");
		}

		@Scheduled(fixedDelayString = "1h", initialDelayString = "1m")
		@ScheduledLock(name = "delayed")
		void delayed() {
			this.body.accept("delayed");
		}

		@Async
		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "async")
		void async() {
			this.body.accept("async");
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "reactive")
		Mono<Void> reactive() {
			return Mono.fromRunnable(() -> this.body.accept("reactive"));
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "skipping", onStoreFailure = OnStoreFailure.SKIP)
		void skipping() {
			this.body.accept("skipping");
		}

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "unlocked", onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		void unlocked() {
			this.body.accept("unlocked");
		}

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "in-code")
		void inCode() {
			this.body.accept("in-code");
		}

		@Async
		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "async-in-code")
		void asyncInCode() {
			this.body.accept("async-in-code");
		}

		void first() {
			this.body.accept("first");
		}

		void second() {
			this.body.accept("second");
		}

		@ScheduledLock(name = "shipping", key = "#p0")
		void ship(String tenant) {
			this.body.accept(tenant);
		}

		@ScheduledLock(name = "billing", key = "#p0", retryCallingTask = true)
		void bill(String tenant) {
			this.body.accept(tenant);
		}

	}

}
