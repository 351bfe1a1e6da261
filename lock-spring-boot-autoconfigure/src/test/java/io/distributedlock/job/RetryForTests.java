package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

import io.distributedlock.DistributedLock;
import io.distributedlock.ScheduledLock;
import io.distributedlock.interceptor.LockAdvisor;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.job.SimulatedDeployment.Instance;
import io.distributedlock.job.SimulatedDeployment.PlannedFailure;
import io.distributedlock.store.JobRecordStore.Snapshot;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link ScheduledLock#retryFor()}. Times are minutes after the first due time.
 */
@Timeout(120)
@Tag("boot-neutral")
class RetryForTests {

	private static final int DAY = 24 * 60;

	private static final Runnable FAILS = () -> {
		throw new PlannedFailure();
	};

	@AutoClose
	private final SimulatedDeployment world = new SimulatedDeployment();

	@AutoClose
	private final OwnLog log = new OwnLog();

	/**
	 * What the next runs do. All later ones succeed at once.
	 */
	private final Queue<Runnable> script = new ArrayDeque<>();

	private final List<Integer> starts = new ArrayList<>();

	private final List<Instant> dueTimes = new ArrayList<>();

	@Test
	void failedRunIsRetriedForItsDueTimeAndAlertsUntilItSucceeds() {
		Instance instance = start();
		this.script.add(FAILS);
		this.script.add(() -> assertThat(summary(instance).failing()).isTrue());
		this.world.until(400);
		assertThat(this.starts).containsExactly(0, 1);
		assertThat(this.dueTimes).containsOnly(SimulatedDeployment.SIX);
		assertThat(summary(instance).failing()).isFalse();
		assertThat(status(instance).overdueMillis()).isZero();
		assertThat(status(instance).nextDue()).isEqualTo("2026-12-02T06:00:00Z");
		assertThat(this.log.messages()).filteredOn((line) -> line.contains("Job 'job' is retried")).hasSize(1);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void failureSaysUntilWhenTheJobIsRetried() {
		Instance instance = start("second-cron=0 0 9 * * *");
		this.script.add(FAILS);
		this.world.until(0);
		failManually(instance);
		this.world.until(10);
		assertThat(this.log.messages()).filteredOn((line) -> line.contains("retried until"))
			.containsExactly(
					"Job 'job' has failed for its due time 2026-12-01T06:00:00Z, and is retried until 2026-12-01T09:00:00Z");
	}

	@ParameterizedTest
	@ValueSource(strings = { "retry-for=0", "retry-for=10m", "distributed-lock.max-hold=10m",
			"distributed-lock.locks.job.min-hold=7h" })
	void failureThatNoAttemptCanFollowPromisesNone(String setting) {
		start(setting);
		this.script.add(() -> {
			this.world.skipTo(10);
			FAILS.run();
		});
		this.world.until(20);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.messages()).noneMatch((line) -> line.contains("retried until"));
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void firstCronWaitsForItsDueTimeAfterAManualRun(boolean fails) {
		Instance disabled = start("cron=-");
		if (fails) {
			failManually(disabled);
		}
		else {
			disabled.context.getBean(Work.class).run();
		}
		assertThatFirstCronWaitsAndIsThenRetried();
	}

	@Test
	void firstCronWaitsForItsDueTimeAfterAFixedRate() {
		Instance old = this.world.add();
		old.context.registerBean(FixedRate.class);
		old.context.refresh();
		old.act();
		assertThat(status(old).outcome()).isEqualTo("succeeded");
		assertThatFirstCronWaitsAndIsThenRetried();
	}

	private void assertThatFirstCronWaitsAndIsThenRetried() {
		this.world.close();
		this.starts.clear();
		this.world.skipTo(30);
		start();
		this.script.add(FAILS);
		this.world.until(40);
		this.world.skipTo(DAY - 1);
		this.world.until(DAY + 10);
		assertThat(this.starts).containsExactly(DAY, DAY + 1);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void healthyInstanceGetsAnAttemptAlthoughTheBrokenOnesCheckFirst() {
		for (int i = 0; i < 2; i++) {
			Instance instance = this.world.add();
			instance.context.registerBean(Work.class, () -> new Work(FAILS));
			instance.context.refresh();
		}
		Instance healthy = start();
		this.world.until(10);
		assertThat(status(healthy).outcome()).isEqualTo("succeeded");
	}

	@ParameterizedTest
	@CsvSource({ "-, 360, 11", "0 7 6 * * *, 6, 4" })
	void singleInstanceKeepsAboutAsManyAttemptsIncludingTheLastPossibleOne(String nextDue, int minutes, int attempts) {
		start("second-cron=" + nextDue);
		this.script.addAll(Collections.nCopies(100, FAILS));
		this.world.until(minutes);
		assertThat(this.starts).hasSize(attempts);
	}

	@Test
	void retriesFollowARefreshedCron() {
		Instance instance = withWork(this.world.add("cron=0 30 6 * * *"));
		// As for a scoped proxy, the method is read again for the class of the proxy
		instance.context.registerBean(SmartInitializingSingleton.class,
				() -> () -> instance.context.getBean(LockAdvisor.class)
					.getPointcut()
					.getMethodMatcher()
					.matches(ReflectionUtils.findMethod(Work.class, "run"),
							instance.context.getBean(Work.class).getClass()));
		instance.context.refresh();
		refresh(instance, "cron=0 0 6 * * *");
		this.script.add(FAILS);
		this.world.until(400);
		assertThat(this.starts).containsExactly(0, 1);
		assertThat(status(instance).nextDue()).isEqualTo("2026-12-02T06:00:00Z");
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void refreshThatRemovesAFailedDueTimeEndsItsRetriesWithOneWarning() {
		Instance instance = start();
		this.script.add(FAILS);
		this.world.until(0);
		refresh(instance, "cron=0 0 20 * * *");
		this.world.until(400);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.warnings()).singleElement().asString().contains("06:00:00Z", "its schedule has changed");
	}

	/**
	 * Replace the job's bean, as a {@code @RefreshScope} does.
	 */
	private static void refresh(Instance instance, String property) {
		TestPropertyValues.of(property).applyTo(instance.context);
		String name = instance.context.getBeanNamesForType(Work.class)[0];
		instance.context.getDefaultListableBeanFactory().destroySingleton(name);
		instance.scheduler.entries.forEach((entry) -> entry.cancel(false));
		instance.context.getBean(name);
	}

	@Test
	void onlyTheLatestMissedDueTimeIsMadeUpFor() {
		runOnceAndStopUntil(2 * DAY + 30);
		Instance instance = start();
		assertThat(status(instance).overdueMillis()).isPositive();
		this.world.until(2 * DAY + 60);
		assertThat(this.dueTimes).containsExactly(SimulatedDeployment.SIX, Instant.parse("2026-12-03T06:00:00Z"));
		assertThat(status(instance).overdueMillis()).isZero();
	}

	@Test
	void firstDeploymentOwesNothingEvenAfterAManualFailure() {
		this.world.skipTo(30);
		Instance instance = start();
		this.world.until(40);
		failManually(instance);
		this.world.until(400);
		assertThat(this.starts).containsExactly(40);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void attemptThatIsTooLateByTheClockOfTheStoreIsRefusedAndTheRunStaysOverdue() {
		runOnceAndStopUntil(DAY + 350);
		Instance instance = start();
		instance.skew = Duration.ofMinutes(-30);
		instance.blocked = true;
		this.world.until(DAY + 361);
		assertThat(instance.scheduler.entries).as("the schedule and one attempt").hasSize(2);
		instance.blocked = false;
		this.world.until(DAY + 400);
		assertThat(this.starts).containsExactly(0);
		assertThat(status(instance).overdueMillis()).isEqualTo(Duration.ofMinutes(400).toMillis());
	}

	@Test
	void successOfAClockThatIsAheadCounts() {
		this.world.skipTo(-10);
		Instance instance = start();
		instance.skew = Duration.ofMinutes(5);
		this.world.until(-4);
		failManually(instance);
		this.world.until(30);
		assertThat(this.starts).containsExactly(-5, -4);
	}

	@Test
	void manualSuccessEndsTheRetriesAndALaterFailureDoesNotResumeThem() {
		Instance instance = start();
		this.script.add(FAILS);
		this.world.until(0);
		instance.context.getBean(Work.class).run();
		failManually(instance);
		this.world.until(30);
		assertThat(this.starts).containsExactly(0, 0, 0);
	}

	@Test
	void successThatBeganBeforeTheDueTimeDoesNotCount() {
		Instance instance = start();
		instance.blocked = true;
		this.script.add(() -> this.world.skipTo(10));
		instance.context.getBean(Work.class).run();
		start();
		this.world.until(30);
		assertThat(this.starts).containsExactly(-1, 12);
	}

	@Test
	void successOfAnInstanceWithoutRetryForCounts() {
		start();
		this.script.add(FAILS);
		this.world.until(0);
		this.world.skipTo(1);
		Instance without = start("distributed-lock.locks.job.retry-for=0");
		without.context.getBean(Work.class).run();
		failManually(without);
		this.world.until(30);
		assertThat(this.starts).containsExactly(0, 1, 1);
	}

	@Test
	void changedScheduleOwesNothingBeforeTheExpectedTimeUnlessItsOwnRunFails() {
		this.script.add(() -> this.world.skipTo(40));
		runOnceAndStopUntil(50);
		start("cron=0 30 6,7 * * *");
		this.script.add(FAILS);
		this.world.until(100);
		assertThat(this.starts).containsExactly(0, 90, 91);
	}

	@Test
	void pausesDoubleAcrossAllInstancesUntilRetryForIsOver() {
		Instance instance = start();
		start();
		for (int i = 0; i < 100; i++) {
			this.script.add(FAILS);
		}
		this.world.until(400);
		assertThat(this.starts).containsExactly(0, 1, 2, 5, 11, 23, 47, 95, 156, 217, 278, 339);
		assertThat(this.log.warnings()).hasSize(2).allMatch((line) -> line.contains("its retryFor is over"));
		assertThat(summary(instance).failing()).isTrue();
	}

	@Test
	void nextDueTimeOfAnyScheduleEndsTheRetries() {
		start("second-cron=0 2 6 * * *");
		this.script.addAll(List.of(FAILS, FAILS));
		this.world.until(30);
		assertThat(this.starts).containsExactly(0, 1, 2);
		assertThat(this.log.warnings()).singleElement().asString().contains("06:00:00Z", "next due time has come");
	}

	@Test
	void runThatOutlastsRetryForIsReportedOnlyWhenItFails() {
		start("retry-for=30m");
		this.script.add(() -> {
			this.world.until(40);
			assertThat(this.log.warnings()).isEmpty();
			FAILS.run();
		});
		this.world.until(50);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.warnings()).singleElement().asString().contains("its retryFor is over");
	}

	@ParameterizedTest
	@CsvSource({ "6h, failed", "0, succeeded" })
	void runThatOutlastsTheShutdownFailsOnlyWithRetryFor(String retryFor, String outcome) {
		Instance stopping = this.world.add("retry-for=" + retryFor);
		CompletableFuture<Void> work = new CompletableFuture<>();
		CompletableFuture<Future<?>> run = new CompletableFuture<>();
		stopping.context.registerBean(ReactiveWork.class, () -> new ReactiveWork(work));
		stopping.context.registerBean(AutoCloseable.class, () -> () -> {
			work.complete(null);
			run.join().get();
		});
		// Only with a store of the library do the locks outlast the beans
		stopping.context.getDefaultListableBeanFactory().destroySingleton("store");
		stopping.context.getBeanFactory().registerSingleton("store", this.world.memory);
		stopping.context.refresh();
		run.complete(begin(stopping, work));
		stopping.context.close();
		JobRecord record = new JobRecord(snapshot().text());
		assertThat(JobStatus.outcome(record, null)).isEqualTo(outcome);
		assertThat(record.text(JobRecord.ERROR)).isIn("", CancellationException.class.getName());
	}

	@Test
	@Tag("internals")
	void onlyADueTimeFromBeforeTheStartupWaitsForTheRunners() {
		runOnceAndStopUntil(DAY + 30);
		startWithRunner(() -> this.world.until(DAY + 40));
		this.world.until(DAY + 50);
		this.world.close();
		this.world.skipTo(2 * DAY - 1);
		this.script.add(FAILS);
		startWithRunner(() -> this.world.until(2 * DAY + 10));
		assertThat(this.starts).containsExactly(0, DAY + 41, 2 * DAY, 2 * DAY + 1);
	}

	@Test
	void runThatHasLostItsLockIsRetriedOnlyByAnotherInstance() {
		Instance working = this.world.add();
		CompletableFuture<Void> work = new CompletableFuture<>();
		working.context.registerBean(ReactiveWork.class, () -> new ReactiveWork(work));
		working.context.refresh();
		Future<?> run = begin(working, work);
		working.blocked = true;
		this.world.expireLock();
		this.world.until(10);
		assertThat(working.scheduler.entries).as("only the schedule").hasSize(1);
		start();
		this.world.until(20);
		assertThat(this.starts).containsExactly(12);
		assertThat(run).isNotDone();
	}

	@ParameterizedTest
	@ValueSource(strings = { "distributed-lock.max-hold=10m", "distributed-lock.renew=false" })
	void runThatMayHaveExceededItsLimitIsNotRetried(String limit) {
		start(limit, "distributed-lock.ttl=10m");
		Instance waiting = start(limit, "distributed-lock.ttl=10m");
		this.script.add(FAILS);
		this.world.until(0);
		waiting.blocked = true;
		this.world.skipTo(1);
		waiting.act();
		assertThat(waiting.scheduler.entries).as("an attempt from before the hang").hasSize(2);
		this.script.add(() -> {
			this.world.until(20);
			waiting.blocked = false;
			this.world.until(60);
		});
		this.world.until(90);
		assertThat(this.starts).containsExactly(0, 2);
		assertThat(this.log.warnings()).anyMatch((line) -> line.contains("may have exceeded its maxHold"));
	}

	@Test
	void runThatWasSeenDeadBeforeItsMaxHoldIsRetriedAfterALongerPause() {
		runOnceAndStopUntil(DAY + 58);
		start("distributed-lock.max-hold=10m");
		this.script.add(this.world::expireLock);
		this.world.until(DAY + 130);
		assertThat(this.starts).containsExactly(0, DAY + 60, DAY + 121);
	}

	@Test
	void attemptWaitsForASecondReadingAfterAnOutage() {
		start();
		this.script.add(this.world::expireLock);
		this.world.until(0);
		this.world.down = true;
		this.world.until(10);
		this.world.down = false;
		this.world.until(20);
		assertThat(this.starts).containsExactly(0, 13);
	}

	@ParameterizedTest
	@CsvSource({ "6h, 1", "0, 0" })
	void recordIsReadOncePerPauseUntilTheSuccessAndOnlyWithRetryFor(String retryFor, int readsPerPause) {
		start("retry-for=" + retryFor);
		this.script.add(() -> {
			this.world.reads.set(0);
			this.world.until(9);
		});
		this.world.until(400);
		assertThat(this.world.reads).hasValue(10 * readsPerPause);
		assertThat(snapshot().text().contains("owed=")).isEqualTo(readsPerPause > 0);
	}

	@Test
	void lostRecordEndsTheRetriesWithAWarning() {
		start();
		this.script.add(FAILS);
		this.world.until(0);
		this.world.recordLost = true;
		this.world.until(30);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.warnings()).singleElement().asString().contains("has lost its record");
	}

	@Test
	void instanceThatHasOnlySkippedARunWarnsAndAlertsIfItsRecordIsLost() {
		Instance dying = start();
		Instance survivor = start();
		this.world.skipTo(0);
		this.script.add(() -> {
			survivor.scheduler.entries.get(0).fire();
			this.world.recordLost = true;
			FAILS.run();
		});
		assertThatExceptionOfType(PlannedFailure.class).isThrownBy(dying.scheduler.entries.get(0)::fire);
		dying.context.close();
		this.world.until(30);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.warnings()).singleElement().asString().contains("06:00:00Z", "has lost its record");
		assertThat(summary(survivor).failing()).isTrue();
		survivor.context.getBean(Work.class).run();
		assertThat(summary(survivor).failing()).isFalse();
	}

	@Test
	void lostRecordOfAKnownSuccessIsNotReported() {
		List<Instance> instances = List.of(start(), start());
		this.world.skipTo(0);
		this.script.add(() -> instances.get(0).jobs().retries().all().forEach((retry) -> retry.check(Runnable::run)));
		instances.forEach((instance) -> instance.scheduler.entries.get(0).fire());
		this.world.recordLost = true;
		this.world.until(30);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.warnings()).isEmpty();
		assertThat(instances).noneMatch((instance) -> summary(instance).failing());
	}

	@Test
	void readingFromBeforeTheVeryFirstRunIsNotTakenForALostRecord() {
		Instance instance = start();
		this.world.skipTo(0);
		Queue<Runnable> reply = new ArrayDeque<>();
		instance.jobs().retries().all().forEach((retry) -> retry.check(reply::add));
		this.script.add(reply.remove());
		instance.act();
		this.world.until(30);
		assertThat(this.starts).containsExactly(0);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void outageThatOutlastsTheGracePeriodLeavesTheRunToRetryFor(CapturedOutput output) {
		start("distributed-lock.job-grace-period=1m", "retry-for=30m");
		this.world.down = true;
		this.world.until(0);
		await().pollInSameThread().atMost(Duration.ofMinutes(1)).until(() -> {
			// The grace period may begin anew when the task has ended
			this.world.skipTo((this.world.minute() + 1) % 20);
			return output.getAll().contains("Job 'job' is left to its retryFor");
		});
		this.world.until(40);
		assertThat(this.log.warnings()).anyMatch((line) -> line.contains("is over, and the store is not available"));
	}

	@Test
	void noTimerOutlivesTheContext() {
		Instance instance = start();
		LockTimer.Planned check = (LockTimer.Planned) ReflectionTestUtils
			.getField(instance.jobs().retries().all().iterator().next(), "nextCheck");
		instance.context.close();
		assertThat(check.future()).isCancelled();
	}

	@ParameterizedTest
	@CsvSource({ "cron=-, another task calls", "cron=0 * * * * *, a pause of at least 60000 ms",
			"distributed-lock.locks.job.min-hold=7h, its minHold" })
	void retryForWithoutEffectIsReportedOnce(String setting, String reason) {
		Instance instance = withWork(this.world.add(setting));
		instance.context.registerBean(SchedulingConfigurer.class,
				() -> (registrar) -> registrar.addCronTask(instance.context.getBean(Work.class)::run, "30 * * * * *"));
		instance.context.refresh();
		this.world.until(3);
		assertThat(this.log.warnings()).filteredOn((line) -> line.contains("has no effect"))
			.singleElement()
			.asString()
			.contains(reason);
	}

	@ParameterizedTest
	@CsvSource({ "0 * * * * *, 6h, 60000, 60s", "0 0 6 * * *, 50ms, 100, 86400s" })
	void retryForThatEndsWithinItsPauseNamesTheTimesAndAValue(String cron, String retryFor, int pause, String value) {
		start("cron=" + cron, "retry-for=" + retryFor);
		this.world.until(0);
		assertThat(this.log.warnings()).singleElement()
			.asString()
			.contains("has no effect", "a pause of at least " + pause + " ms", "runs are " + value + " apart")
			.endsWith("Set retryFor to " + value + ".");
	}

	@ParameterizedTest
	@CsvSource({ "6h, 1", "60s, 2" })
	void valueThatTheWarningNamesGivesARetryBeforeTheNextRun(String retryFor, int runs) {
		Instance instance = start("cron=0 * * * * *", "retry-for=" + retryFor);
		this.script.add(FAILS);
		this.world.until(0);
		this.world.skipSeconds(5);
		instance.act();
		assertThat(this.dueTimes).hasSize(runs).containsOnly(SimulatedDeployment.SIX);
		assertThat(this.log.warnings()).hasSize(2 - runs);
	}

	@Test
	void schedulerInAnotherTimeZoneIsReported() {
		Instance instance = withWork(this.world.add("job-zone=", "cron=0 17 11 * * *"));
		instance.scheduler.setClock(instance.scheduler.getClock().withZone(ZoneOffset.ofHoursMinutes(5, 17)));
		instance.context.refresh();
		this.world.until(3);
		assertThat(this.log.warnings()).singleElement().asString().contains("has no effect", "another time zone");
	}

	@Test
	void jobWithoutARecordIsReported() {
		Instance instance = this.world.add();
		instance.context.registerBean(TwoJobLocks.class);
		instance.context.refresh();
		this.world.until(3);
		assertThat(this.log.warnings()).singleElement().asString().contains("has no effect", "has no record");
	}

	@ParameterizedTest
	@CsvSource({ "6h, 1", "0, 0" })
	void keyedJobIsReportedOnceInsideALoopWithRetryFor(String retryFor, int warnings) {
		Work work = start("retry-for=" + retryFor).context.getBean(Work.class);
		this.script.add(() -> List.of("a", "b").forEach(work::bill));
		this.world.until(0);
		assertThat(this.log.warnings()).hasSize(warnings)
			.allMatch((line) -> line.contains("Job 'billing' is called inside"));
	}

	private void runOnceAndStopUntil(int minute) {
		start();
		this.world.until(0);
		this.world.close();
		this.world.skipTo(minute);
	}

	private static Future<?> begin(Instance instance, CompletableFuture<Void> work) {
		Future<?> run = instance.context.getBean(ReactiveWork.class).run().toFuture();
		await().atMost(Duration.ofMinutes(1)).until(() -> work.getNumberOfDependents() > 0);
		return run;
	}

	private void failManually(Instance instance) {
		this.script.add(FAILS);
		assertThatExceptionOfType(PlannedFailure.class).isThrownBy(instance.context.getBean(Work.class)::run);
	}

	private Instance start(String... properties) {
		Instance instance = withWork(this.world.add(properties));
		instance.context.refresh();
		return instance;
	}

	private void startWithRunner(Runnable runner) {
		GenericApplicationContext context = withWork(this.world.add()).context;
		context.registerBean(ApplicationRunner.class, () -> (arguments) -> {
			try (GenericApplicationContext child = new GenericApplicationContext(context)) {
				child.refresh();
			}
			runner.run();
		});
		new SpringApplicationBuilder(Object.class).contextFactory((type) -> context)
			.environment(context.getEnvironment())
			.web(WebApplicationType.NONE)
			.bannerMode(Banner.Mode.OFF)
			.registerShutdownHook(false)
			.run();
	}

	private Instance withWork(Instance instance) {
		instance.context.registerBean(Work.class, () -> new Work(() -> {
			this.starts.add(this.world.minute());
			DueTime.current().ifPresent(this.dueTimes::add);
			if (!this.script.isEmpty()) {
				this.script.remove().run();
			}
		}));
		return instance;
	}

	private Snapshot snapshot() {
		return this.world.read("job").toCompletableFuture().join();
	}

	private static JobStatus status(Instance instance) {
		return instance.jobs().statuses().get(0);
	}

	private static JobSummary summary(Instance instance) {
		return instance.jobs().summaries().stream().filter((job) -> job.name().equals("job")).findAny().orElseThrow();
	}

	static class Work {

		private final Runnable body;

		Work(Runnable body) {
			this.body = body;
		}

		@Scheduled(cron = "${cron:0 0 6 * * *}", zone = "${job-zone:UTC}")
		@Scheduled(cron = "${second-cron:-}", zone = "UTC")
		@ScheduledLock(name = "job", retryFor = "${retry-for:6h}")
		void run() {
			this.body.run();
		}

		@ScheduledLock(name = "billing", key = "#tenant")
		void bill(String tenant) {
		}

	}

	static class ReactiveWork {

		private final CompletableFuture<Void> work;

		ReactiveWork(CompletableFuture<Void> work) {
			this.work = work;
		}

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "job", retryFor = "${retry-for:6h}")
		Mono<Void> run() {
			return Mono.fromFuture(this.work);
		}

	}

	static class FixedRate {

		@Scheduled(fixedRateString = "24h")
		@ScheduledLock(name = "job")
		void run() {
		}

	}

	static class TwoJobLocks {

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "job", retryFor = "6h")
		@DistributedLock(name = "other", minHold = DistributedLock.BY_SCHEDULE)
		void run() {
		}

	}

}
