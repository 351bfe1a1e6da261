package io.distributedlock.job;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.job.SimulatedDeployment.Instance;
import io.distributedlock.job.SimulatedDeployment.PlannedFailure;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import reactor.core.publisher.Mono;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.ProxyType;
import org.springframework.context.annotation.Proxyable;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.StringUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

/**
 * Follows the advice of the messages about jobs to the letter, beside other code that
 * must keep working. Times are minutes after 06:00 UTC.
 */
@Tag("full")
@Tag("boot-neutral")
@Timeout(120)
class JobRemediesTests {

	private static final String AT_SIX = "0 0 6 * * *";

	private static final int DAY = 24 * 60;

	private static final Duration PATIENCE = Duration.ofMinutes(1);

	private static final Path REFERENCE = Path.of("../docs/reference/scheduled-jobs.md");

	@AutoClose
	private final SimulatedDeployment world = new SimulatedDeployment();

	@AutoClose
	private final OwnLog log = new OwnLog();

	private final Work work = new Work();

	@Test
	void renamedJobsBothRunAndStillExcludeOtherCode() {
		start(JobsWithOneName.class).context.close();
		assertWarning("share its due times", "Give each a new name, and deploy that between two runs. If they must "
				+ "exclude each other or other code with this lock, take the old lock at the start of both, with "
				+ "LockOperations and a waitTime that outlasts the other holders.");

		Instance instance = start(RenamedJobs.class);
		runDueJobsDuringARepair(instance);
		assertThat(this.work.done).containsExactlyInAnyOrder("repair", "import", "export").startsWith("repair");
	}

	@Test
	void jobWithANewNameWaitsForOtherCodeInsteadOfBeingSkipped() throws IOException {
		Instance before = start(JobWithTheLockOfRepairs.class);
		runDueJobsDuringARepair(before);
		assertThat(this.work.done).containsExactly("repair");
		assertThat(Files.readString(REFERENCE)).contains("To let the job wait instead, give its `@ScheduledLock` a "
				+ "new name, and leave the other code as it is. At the start of the job, take the old lock with a "
				+ "`waitTime` that outlasts its other holders. Use [`LockOperations`]");
		before.context.close();
		this.work.done.clear();

		this.world.skipTo(DAY - 1);
		Instance first = start(JobThatWaitsForRepairs.class);
		start(JobThatWaitsForRepairs.class);
		runDueJobsDuringARepair(first);
		assertThat(this.work.done).containsExactly("repair", "import");
	}

	@Test
	void jobWithANewNameRunsTwiceUnlessItIsDeployedBetweenTwoRuns() throws IOException {
		assertThat(Files.readString(REFERENCE))
			.contains("Deploy that between two runs, or an old and a new instance both run the job.");
		Instance old = start(JobWithTheLockOfRepairs.class);
		start(JobThatWaitsForRepairs.class);
		this.world.until(0);
		assertThat(this.work.done).containsExactly("import", "import");
		this.work.done.clear();

		old.context.close();
		this.world.skipTo(DAY - 1);
		start(JobThatWaitsForRepairs.class);
		this.world.until(DAY);
		assertThat(this.work.done).containsExactly("import");
	}

	@Test
	void jobWithANewKeyRunsForEachTenantAndStillExcludesOtherCode() {
		Instance before = start(Tenants.class, SyncWithoutKey.class);
		this.world.until(0);
		assertThat(this.work.done).hasSize(1);
		assertWarning("Two tasks of this instance",
				"set the key of its @ScheduledLock. That changes its lock. If runs "
						+ "must exclude each other or other code, take the old lock at the start of the job, with "
						+ "LockOperations and a waitTime that outlasts the other holders.");
		before.context.close();
		this.work.done.clear();

		this.world.skipTo(DAY - 1);
		runDueJobsDuringARepair(start(Tenants.class, SyncWithKey.class));
		assertThat(this.work.done).containsExactlyInAnyOrder("repair", "a", "b").startsWith("repair");
	}

	@Test
	void retriedLoopBillsEachTenantOnceADayAndStillExcludesOtherCode() {
		Instance before = start(Loop.class, BillingJob.class);
		this.world.until(0);
		assertWarning("is called inside",
				"Change the inner @ScheduledLock to a @DistributedLock with the same name and "
						+ "key. Add a second one with onceFor, whose key also has the due time, and catch "
						+ "DuplicateCallException for each key.");
		before.context.close();
		this.work.done.clear();

		this.world.skipTo(DAY - 1);
		Instance after = start(Loop.class, BillingOnce.class);
		LockOperations locks = after.context.getBean(LockOperations.class);
		this.work.before = (item) -> {
			assertThat(isFree(locks, LockSpec.of("billing", item.split(" ")[0]))).as("the tenant is free").isFalse();
			if (item.startsWith("b") && this.world.minute() == DAY) {
				throw new PlannedFailure();
			}
		};
		this.world.until(DAY + 10);
		this.world.skipTo(2 * DAY - 1);
		this.world.until(2 * DAY);
		assertThat(this.work.done).containsExactly("a 2026-12-02", "b 2026-12-02", "a 2026-12-03", "b 2026-12-03");
	}

	@Test
	void jobThatAvoidsTheChangeOfTheClocksRunsOnceADay() {
		Instance before = start("cron=0 30 2 * * *", NightlyInVienna.class);
		assertWarning("when its clocks change", "Choose another time of day, or set the zone of the schedule to UTC. "
				+ "Deploy that when the day's old and new time have both passed");
		this.world.skipTo(inVienna(2, 29));
		this.world.until(inVienna(4, 1));
		before.context.close();

		start("cron=0 0 4 * * *", NightlyInVienna.class);
		this.world.until(DAY + inVienna(5, 0));
		assertThat(this.work.done).containsExactly("2026-12-02", "2026-12-03");
	}

	@Test
	void classBasedProxyForOneBeanStartsItsJobAndLeavesOtherBeansAlone() throws IOException {
		String jdkProxies = "spring.aop.proxy-target-class=false";
		Instance before = start(jdkProxies, ReactiveReport.class, DailyLimit.class);
		assertThatIllegalArgumentException().isThrownBy(() -> before.context.getBean(JobOperations.class).start("job"))
			.withMessageContaining(
					"Give only that bean a class-based proxy, as in " + "docs/reference/scheduled-jobs.md#a-jdk-proxy");
		assertThat(Files.readString(REFERENCE))
			.contains("annotate the job's class with `@Proxyable(ProxyType.TARGET_CLASS)`");
		before.context.close();

		Instance after = start(jdkProxies, ReactiveReportWithClassProxy.class, DailyLimit.class);
		CompletableFuture<Instant> started = after.context.getBean(JobOperations.class).start("job");
		await().atMost(PATIENCE).pollInSameThread().until(() -> {
			after.act();
			return started.isDone() && !this.work.done.isEmpty();
		});
		assertThat(started).isCompleted();
		assertThat(this.work.done).containsExactly("report");
		assertThat(after.context.getBean(Limit.class).cents()).isEqualTo(500);
	}

	/**
	 * Let the next minute pass while other code holds the lock {@code sync}. That code
	 * ends when a job waits for it, or when all jobs have gone by.
	 */
	private void runDueJobsDuringARepair(Instance instance) {
		CompletableFuture<Void> jobs = new CompletableFuture<>();
		instance.context.getBean(Repair.class).run(() -> {
			Thread scheduler = Thread.ofPlatform().start(() -> {
				try {
					this.world.until(this.world.minute() + 1);
					jobs.complete(null);
				}
				catch (RuntimeException ex) {
					jobs.completeExceptionally(ex);
				}
			});
			await().atMost(PATIENCE).until(() -> !scheduler.isAlive() || hasWaiter(instance));
			this.work.add("repair");
		});
		assertThat(jobs).succeedsWithin(PATIENCE);
	}

	private static boolean hasWaiter(Instance instance) {
		return instance.jobs().template().activity(10).waits().stream().anyMatch((wait) -> wait.key().equals("sync"));
	}

	private static boolean isFree(LockOperations locks, LockSpec lock) {
		return CompletableFuture.supplyAsync(() -> locks.tryAcquire(lock.withWaitTime(Duration.ZERO)).map((lease) -> {
			lease.release();
			return lease;
		}).isPresent()).join();
	}

	/**
	 * Return a time of the second day. In winter, 06:00 UTC is 07:00 in Vienna.
	 */
	private static int inVienna(int hour, int minute) {
		return DAY + (hour - 7) * 60 + minute;
	}

	private static LocalDate dueDay() {
		return LocalDate.ofInstant(DueTime.current().orElseThrow(), ZoneOffset.UTC);
	}

	private void assertWarning(String problem, String advice) {
		assertThat(this.log.warnings()).filteredOn((warning) -> warning.contains(problem))
			.singleElement()
			.asString()
			.contains(advice);
	}

	private Instance start(Class<?>... beans) {
		// The default wait time stands for one that is shorter than the other holders run
		return start("distributed-lock.wait-time=0", beans);
	}

	private Instance start(String property, Class<?>... beans) {
		Instance instance = this.world.add(property);
		instance.context.registerBean(Work.class, () -> this.work);
		instance.context.registerBean(Repair.class);
		List.of(beans)
			.forEach((bean) -> instance.context.registerBean(StringUtils.uncapitalize(bean.getSimpleName()), bean));
		instance.context.refresh();
		return instance;
	}

	static class Work {

		final List<String> done = new CopyOnWriteArrayList<>();

		volatile Consumer<String> before = (item) -> {
		};

		void add(String item) {
			this.before.accept(item);
			this.done.add(item);
		}

	}

	abstract static class Worker {

		@Autowired
		Work work;

		@Autowired
		LockOperations locks;

		void addUnderTheOldLock(String item) {
			this.locks.executeWithoutResult(LockSpec.of("sync").withWaitTime(Duration.ofHours(1)),
					(lease) -> this.work.add(item));
		}

	}

	static class Repair {

		@DistributedLock(name = "sync")
		void run(Runnable repair) {
			repair.run();
		}

	}

	static class JobsWithOneName {

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "sync")
		void importAll() {
		}

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "sync")
		void exportAll() {
		}

	}

	static class RenamedJobs extends Worker {

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "import")
		void importAll() {
			addUnderTheOldLock("import");
		}

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "export")
		void exportAll() {
			addUnderTheOldLock("export");
		}

	}

	static class JobWithTheLockOfRepairs extends Worker {

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "sync")
		void importAll() {
			this.work.add("import");
		}

	}

	static class JobThatWaitsForRepairs extends Worker {

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "import")
		void importAll() {
			addUnderTheOldLock("import");
		}

	}

	interface Sync {

		void sync();

	}

	public static class Tenants {

		static final ScopedValue<String> current = ScopedValue.newInstance();

		@Autowired
		private Sync sync;

		@Scheduled(cron = AT_SIX, zone = "UTC")
		void syncA() {
			ScopedValue.where(current, "a").run(this.sync::sync);
		}

		@Scheduled(cron = AT_SIX, zone = "UTC")
		void syncB() {
			ScopedValue.where(current, "b").run(this.sync::sync);
		}

		public String current() {
			return current.get();
		}

	}

	static class SyncWithoutKey extends Worker implements Sync {

		@Override
		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "sync")
		public void sync() {
			this.work.add(Tenants.current.get());
		}

	}

	static class SyncWithKey extends Worker implements Sync {

		@Override
		@ScheduledLock(name = "sync", key = "@tenants.current()")
		public void sync() {
			addUnderTheOldLock(Tenants.current.get());
		}

	}

	interface Billing {

		void bill(String tenant, LocalDate day);

	}

	static class Loop {

		@Autowired
		private Billing billing;

		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "nightly-billing", retryFor = "6h")
		void billAll() {
			for (String tenant : List.of("a", "b")) {
				try {
					this.billing.bill(tenant, dueDay());
				}
				catch (DuplicateCallException ignored) {
					// Already billed
				}
			}
		}

	}

	static class BillingJob extends Worker implements Billing {

		@Override
		@ScheduledLock(name = "billing", key = "#tenant")
		public void bill(String tenant, LocalDate day) {
			this.work.add(tenant + " " + day);
		}

	}

	static class BillingOnce extends Worker implements Billing {

		@Override
		@DistributedLock(name = "billing", key = "#tenant")
		@DistributedLock(name = "billed", key = "#tenant + ':' + #day", onceFor = "2d")
		public void bill(String tenant, LocalDate day) {
			this.work.add(tenant + " " + day);
		}

	}

	static class NightlyInVienna extends Worker {

		@Scheduled(cron = "${cron}", zone = "Europe/Vienna")
		@ScheduledLock(name = "nightly")
		void run() {
			this.work.add(dueDay().toString());
		}

	}

	interface Report {

		Mono<Void> send();

	}

	static class ReactiveReport extends Worker implements Report {

		@Override
		@Scheduled(cron = AT_SIX, zone = "UTC")
		@ScheduledLock(name = "job")
		public Mono<Void> send() {
			return Mono.fromRunnable(() -> this.work.add("report"));
		}

	}

	@Proxyable(ProxyType.TARGET_CLASS)
	static class ReactiveReportWithClassProxy extends ReactiveReport {

	}

	interface Limit {

		int cents();

		void raise();

	}

	/**
	 * A class-based proxy would run the final method on its own, empty field.
	 */
	static class DailyLimit implements Limit {

		private int cents = 500;

		@Override
		public final int cents() {
			return this.cents;
		}

		@Override
		@DistributedLock(name = "limit")
		public void raise() {
			this.cents++;
		}

	}

}
