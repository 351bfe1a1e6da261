package io.distributedlock.recipes.migration;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;

import io.distributedlock.DistributedLock;
import io.distributedlock.ScheduledLock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.scheduling.config.TaskExecutionOutcome.Status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Follows the manual for scheduled methods, with several instances on one Redis. A method
 * with a delay of one day is due once in a test, when its instance starts.
 */
@Tag("full")
@Tag("boot-neutral")
class JobsIntegrationTests {

	@RegisterExtension
	static final SharedRedis redis = new SharedRedis();

	private static final Duration PATIENCE = Duration.ofMinutes(1);

	private final List<AnnotationConfigApplicationContext> instances = new ArrayList<>();

	private final List<String> rows = new CopyOnWriteArrayList<>();

	@AfterEach
	void stop() {
		this.instances.forEach(AnnotationConfigApplicationContext::close);
	}

	@Test
	void eachEnvironmentRunsItsJobAndApplicationsThatShareOneRunItOnce() {
		Pages.migrationSays(
				"**Give each application and environment its own `distributed-lock.key-prefix`**, "
						+ "such as `orders-prod-lock:`",
				"**But applications that share a job or lock need the same prefix.**");
		startInvoices("orders-staging-lock:", "staging");
		startInvoices("orders-prod-lock:", "production");
		startInvoices("shop-and-office-prod-lock:", "shop and office");
		startInvoices("shop-and-office-prod-lock:", "shop and office");
		assertThat(this.rows).containsExactly("staging", "production", "shop and office");
	}

	@Test
	void prefixForEachApplicationSkipsProductionAndRepeatsASharedJob() {
		startInvoices("orders-lock:", "staging");
		startInvoices("orders-lock:", "production");
		startInvoices("shop-lock:", "shop and office");
		startInvoices("office-lock:", "shop and office");
		assertThat(this.rows).containsExactly("staging", "shop and office", "shop and office");
	}

	private void startInvoices(String prefix, String database) {
		AnnotationConfigApplicationContext instance = newInstance("distributed-lock.key-prefix=" + prefix);
		instance.registerBean(Invoices.class, this.rows, database);
		instance.refresh();
		awaitScheduledMethods(instance);
	}

	@Test
	void onlyTheCallerThatShouldRunOnOneInstanceGetsAScheduledLock() {
		Pages.migrationSays("**If a scheduled caller should run on only one instance**, "
				+ "give it a `@ScheduledLock` with another name.");
		for (String name : List.of("first", "second")) {
			AnnotationConfigApplicationContext instance = newInstance();
			instance.registerBean(Articles.class, this.rows);
			instance.registerBean(Callers.class, () -> new Callers(instance.getBean(Articles.class), name));
			instance.refresh();
			awaitScheduledMethods(instance);
		}
		assertThat(this.rows).containsExactlyInAnyOrder("daily bonus", "views of first", "views of second");
	}

	@Test
	void cronJobWithLockAtLeastForRunsOnceAndAPollerWithoutItKeepsPolling() {
		Pages.migrationSays(
				"**Before you begin, deploy a `lockAtLeastFor` of a few seconds** for short `cron` jobs "
						+ "that have none, or they can run twice during the move. Keep it below their interval.",
				"to each `@SchedulerLock` method.");
		ShedLockTable table = new ShedLockTable();
		OldJobs old = startWithShedLock(OldJobs.class, table);
		JobsWithBothLocks next = startWithShedLock(JobsWithBothLocks.class, table);
		old.report();
		next.report();
		assertThat(this.rows).containsOnlyOnce("report");

		await().atMost(PATIENCE).until(() -> Collections.frequency(this.rows, "poll by the new version") >= 5);

		table.passTime(Duration.ofMinutes(1));
		next.report();
		old.report();
		assertThat(Collections.frequency(this.rows, "report")).isEqualTo(2);
	}

	private <T> T startWithShedLock(Class<T> jobs, ShedLockTable table) {
		AnnotationConfigApplicationContext instance = newInstance();
		instance.register(ShedLock.class);
		instance.registerBean(LockProvider.class, () -> table);
		instance.registerBean(jobs, this.rows);
		instance.refresh();
		return instance.getBean(jobs);
	}

	private AnnotationConfigApplicationContext newInstance(String... properties) {
		AnnotationConfigApplicationContext instance = redis.newInstance(properties);
		instance.register(Scheduling.class);
		this.instances.add(instance);
		return instance;
	}

	/**
	 * Wait until each scheduled method has run or was skipped, which Spring also counts
	 * as a success.
	 */
	private static void awaitScheduledMethods(AnnotationConfigApplicationContext instance) {
		await().atMost(PATIENCE)
			.pollInterval(Duration.ofMillis(10))
			.untilAsserted(() -> assertThat(instance.getBean(ScheduledTaskHolder.class).getScheduledTasks())
				.isNotEmpty()
				.allMatch((scheduled) -> scheduled.getTask().getLastExecutionOutcome().status() == Status.SUCCESS));
	}

	static class Invoices {

		private final List<String> rows;

		private final String database;

		Invoices(List<String> rows, String database) {
			this.rows = rows;
			this.database = database;
		}

		@Scheduled(fixedDelayString = "1d")
		@ScheduledLock(name = "invoices")
		void send() {
			this.rows.add(this.database);
		}

	}

	static class Articles {

		private final List<String> rows;

		Articles(List<String> rows) {
			this.rows = rows;
		}

		@DistributedLock(name = "article", key = "#id", waitTime = "1m")
		void add(long id, String entry) {
			this.rows.add(entry);
		}

	}

	static class Callers {

		private final Articles articles;

		private final String instance;

		Callers(Articles articles, String instance) {
			this.articles = articles;
			this.instance = instance;
		}

		@Scheduled(fixedDelayString = "1d")
		@ScheduledLock(name = "daily-bonus")
		void grantTheDailyBonus() {
			this.articles.add(1, "daily bonus");
		}

		@Scheduled(fixedDelayString = "1d")
		void storeTheViewsThatThisInstanceHasCounted() {
			this.articles.add(1, "views of " + this.instance);
		}

	}

	/**
	 * The version before the first deployment. The test fires its report, as the
	 * scheduler would.
	 */
	static class OldJobs {

		private final List<String> rows;

		OldJobs(List<String> rows) {
			this.rows = rows;
		}

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@SchedulerLock(name = "report", lockAtLeastFor = "5s")
		void report() {
			this.rows.add("report");
		}

		@Scheduled(fixedDelay = 50)
		@SchedulerLock(name = "outbox")
		void poll() {
			this.rows.add("poll by the old version");
		}

	}

	static class JobsWithBothLocks {

		private final List<String> rows;

		JobsWithBothLocks(List<String> rows) {
			this.rows = rows;
		}

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@SchedulerLock(name = "report", lockAtLeastFor = "5s")
		@ScheduledLock(name = "report")
		void report() {
			this.rows.add("report");
		}

		@Scheduled(fixedDelay = 50)
		@SchedulerLock(name = "outbox")
		@ScheduledLock(name = "outbox")
		void poll() {
			this.rows.add("poll by the new version");
		}

	}

	/**
	 * ShedLock's table, whose time passes only when the test says so.
	 */
	static class ShedLockTable implements LockProvider {

		private final Set<String> running = new HashSet<>();

		private final Map<String, Duration> keptUntil = new HashMap<>();

		private Duration now = Duration.ZERO;

		@Override
		public synchronized Optional<SimpleLock> lock(LockConfiguration job) {
			String name = job.getName();
			if (this.keptUntil.getOrDefault(name, this.now).compareTo(this.now) > 0 || !this.running.add(name)) {
				return Optional.empty();
			}
			this.keptUntil.put(name, this.now.plus(job.getLockAtLeastFor()));
			return Optional.of(() -> unlock(name));
		}

		private synchronized void unlock(String name) {
			this.running.remove(name);
		}

		synchronized void passTime(Duration time) {
			this.now = this.now.plus(time);
		}

	}

	@EnableScheduling
	static class Scheduling {

	}

	@EnableSchedulerLock(defaultLockAtMostFor = "10m")
	static class ShedLock {

	}

}
