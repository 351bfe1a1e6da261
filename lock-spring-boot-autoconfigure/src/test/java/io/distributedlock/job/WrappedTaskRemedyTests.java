package io.distributedlock.job;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

import javax.sql.DataSource;

import io.distributedlock.ScheduledLock;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Bean;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.FixedDelayTask;
import org.springframework.scheduling.config.IntervalTask;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the remedy for a task whose wrapper hides its due times. The wrapper chooses
 * the database of a tenant, while another task writes to the common database.
 */
@Tag("full")
@Tag("boot-neutral")
@Timeout(120)
class WrappedTaskRemedyTests {

	private static final ScopedValue<String> TENANT = ScopedValue.newInstance();

	@AutoClose
	private final OwnLog log = new OwnLog();

	@AutoClose("shutdown")
	private final EmbeddedDatabase common = database();

	@AutoClose("shutdown")
	private final EmbeddedDatabase acme = database();

	private final List<GenericApplicationContext> instances = new ArrayList<>();

	private MemoryLockStore store = new MemoryLockStore();

	@AfterEach
	void stopInstances() {
		this.instances.forEach(GenericApplicationContext::close);
	}

	@Test
	void taskOfAnotherBeanRunsTheJobOnceAndInTheDatabaseOfItsTenant() throws IOException {
		start(ScheduledBilling.class, TenantWrapper.class);
		Patience.await().until(() -> !entries(this.acme).isEmpty());
		assertThat(this.log.warnings()).singleElement()
			.asString()
			.endsWith("Call the job from an unwrapped task of another bean instead, and run the wrapper's code "
					+ "around that call. Leave the lock and the transaction on the job. "
					+ "See docs/reference/scheduled-jobs.md#a-wrapped-task.");
		assertThat(Files.readString(Path.of("../docs/reference/scheduled-jobs.md")))
			.contains("Move `@Scheduled` to a method of another bean, and exempt only that method from the wrapper. "
					+ "In it, run the wrapper's code around the call of the job. Leave the lock and the transaction "
					+ "on the job, and give it `@Scheduled(cron = \"-\")` if it has no key.");
		stopInstances();
		this.store = new MemoryLockStore();
		new JdbcTemplate(this.acme).update("delete from journal");

		for (int i = 0; i < 2; i++) {
			BillingTask task = start(Billing.class, BillingTask.class, Cleanup.class).getBean(BillingTask.class);
			Patience.await().until(task.ended::isDone);
		}
		Patience.await().untilAsserted(() -> assertThat(entries(this.common)).containsExactly("cleaned", "cleaned"));
		assertThat(entries(this.acme)).containsExactly("billed");
		assertThat(this.log.warnings()).hasSize(1);
	}

	@Test
	void codeOfTheWrapperComesTooLateInsideTheJob() {
		start(BillingThatSetsItsTenant.class);
		Patience.await().untilAsserted(() -> assertThat(entries(this.common)).containsExactly("billed"));
	}

	@Test
	void taskDecoratorGivesAnotherTaskTheTenantOfTheJob() {
		start(ScheduledBilling.class, Cleanup.class, TenantDecorator.class);
		Patience.await()
			.untilAsserted(() -> assertThat(entries(this.acme)).containsExactlyInAnyOrder("billed", "cleaned"));
	}

	private GenericApplicationContext start(Class<?>... types) {
		AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

			@Override
			protected Object determineCurrentLookupKey() {
				return TENANT.orElse("common");
			}

		};
		router.setTargetDataSources(Map.of("common", this.common, "acme", this.acme));
		GenericApplicationContext instance = JobApplication.start((beans) -> {
			beans.getBeanFactory().registerSingleton("store", this.store);
			beans.registerBean(DataSource.class, () -> router);
			beans.registerBean(Transactions.class);
			List.of(types).forEach((type) -> beans.registerBean(type));
		});
		this.instances.add(instance);
		return instance;
	}

	private static EmbeddedDatabase database() {
		EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
			.generateUniqueName(true)
			.build();
		new JdbcTemplate(database).execute("create table journal (entry varchar)");
		return database;
	}

	private static List<String> entries(DataSource database) {
		return new JdbcTemplate(database).queryForList("select entry from journal", String.class);
	}

	record AsAcme(Runnable task) implements Runnable {

		@Override
		public void run() {
			ScopedValue.where(TENANT, "acme").run(this.task);
		}

	}

	@EnableTransactionManagement
	static class Transactions {

		@Bean
		JdbcTransactionManager transactionManager(DataSource database) {
			return new JdbcTransactionManager(database);
		}

	}

	static class TenantWrapper implements SchedulingConfigurer {

		@Override
		public void configureTasks(ScheduledTaskRegistrar registrar) {
			registrar.setFixedDelayTasksList(registrar.getFixedDelayTaskList()
				.stream()
				.<IntervalTask>map((task) -> new FixedDelayTask(new AsAcme(task.getRunnable()),
						task.getIntervalDuration(), task.getInitialDelayDuration()))
				.toList());
		}

	}

	static class TenantDecorator {

		@Bean
		ThreadPoolTaskScheduler taskScheduler() {
			ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
			scheduler.setTaskDecorator(AsAcme::new);
			return scheduler;
		}

	}

	abstract static class Writer {

		@Autowired
		private DataSource database;

		void write(String entry) {
			new JdbcTemplate(this.database).update("insert into journal values (?)", entry);
		}

	}

	static class Cleanup extends Writer {

		@Scheduled(fixedDelayString = "1h")
		void cleanUp() {
			write("cleaned");
		}

	}

	static class ScheduledBilling extends Writer {

		@Scheduled(fixedDelayString = "1h")
		@ScheduledLock(name = "billing")
		@Transactional
		void bill() {
			write("billed");
		}

	}

	static class BillingThatSetsItsTenant extends Writer {

		@Scheduled(fixedDelayString = "1h")
		@ScheduledLock(name = "billing")
		@Transactional
		void bill() {
			new AsAcme(() -> write("billed")).run();
		}

	}

	static class Billing extends Writer {

		@Scheduled(cron = Scheduled.CRON_DISABLED)
		@ScheduledLock(name = "billing")
		@Transactional
		void bill() {
			write("billed");
		}

	}

	static class BillingTask {

		final CompletableFuture<Void> ended = new CompletableFuture<>();

		@Autowired
		private Billing billing;

		@Scheduled(fixedDelayString = "1h")
		void run() {
			ScopedValue.where(TENANT, "acme").run(this.billing::bill);
			this.ended.complete(null);
		}

	}

}
