package io.distributedlock.job;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLostException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows the advice to limit a holder that hangs with {@code maxHold}, and checks the
 * cost that the warnings name.
 */
@Tag("full")
@Tag("boot-neutral")
@Timeout(120)
class MaxHoldRemedyTests {

	private static final Duration PATIENCE = Duration.ofSeconds(30);

	@AutoClose
	private final OwnLog log = new OwnLog();

	@AutoClose("shutdown")
	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTemplate sql = new JdbcTemplate(this.database);

	private final MemoryLockStore store = new MemoryLockStore();

	private final List<GenericApplicationContext> instances = new ArrayList<>();

	private final List<String> mails = new CopyOnWriteArrayList<>();

	private final AtomicLong timeOfJobs = new AtomicLong();

	@BeforeEach
	void createTable() {
		this.sql.execute("create table journal (entry varchar)");
	}

	@AfterEach
	void stopInstances() {
		this.instances.forEach(GenericApplicationContext::close);
	}

	@Test
	void callThatHangsBeyondItsMaxHoldLetsTheNextOneInAndCannotCommit() {
		Orders unlimited = start("distributed-lock.ttl=3s", "distributed-lock.wait-time=100ms").getBean(Orders.class);
		unlimited.place(() -> Patience.await().until(() -> {
			assertThat(onAnotherThread(() -> unlimited.place(() -> write("rival")))).failsWithin(PATIENCE)
				.withThrowableThat()
				.withCauseInstanceOf(LockNotAcquiredException.class);
			return !this.log.warnings().isEmpty();
		}));
		assertThat(this.log.warnings().getFirst()).contains("Limit such holds with 'maxHold', set far above the "
				+ "slowest call: a call that exceeds it goes on without its lock, and its later commits are rolled back.");

		assertThatMaxHoldEndsAHang("orders", Orders::place);
	}

	@Test
	void runThatHangsBeyondItsMaxHoldLetsAnotherInstanceGoOnAndCannotCommit() {
		GenericApplicationContext unlimited = start();
		archive(unlimited.getBean(Orders.class), () -> {
			this.timeOfJobs.set(Duration.ofDays(2).toNanos());
			unlimited.getBean(JobRegistry.class).hungRuns().check();
		});
		assertThat(this.log.warnings().getFirst()).contains("set its maxHold far above its slowest run: "
				+ "a run that exceeds it goes on without its lock, and its later commits are rolled back.");

		assertThatMaxHoldEndsAHang("archive", MaxHoldRemedyTests::archive);
	}

	/**
	 * Only the instance that hangs has a short {@code maxHold}, so that the test need not
	 * wait for one that is far above the slowest call on a busy machine.
	 */
	private void assertThatMaxHoldEndsAHang(String lock, BiConsumer<Orders, Runnable> method) {
		Orders hanging = start("distributed-lock.locks.%s.max-hold=1s".formatted(lock)).getBean(Orders.class);
		GenericApplicationContext other = start("distributed-lock.locks.%s.max-hold=1h".formatted(lock));
		LockOperations locks = other.getBean(LockOperations.class);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> method.accept(hanging, () -> {
			write("hung");
			Patience.await().until(() -> !locks.inspect(LockSpec.of(lock)).held());
			assertThat(onAnotherThread(() -> method.accept(other.getBean(Orders.class), () -> write("next"))))
				.succeedsWithin(PATIENCE);
			this.mails.add("sent without the lock");
		}));
		assertThat(this.sql.queryForList("select entry from journal", String.class)).containsExactly("next");
		assertThat(this.mails).containsExactly("sent without the lock");
	}

	private static void archive(Orders orders, Runnable work) {
		orders.archiveWith(work);
		orders.archive();
	}

	private void write(String entry) {
		this.sql.update("insert into journal values (?)", entry);
	}

	private static CompletableFuture<Void> onAnotherThread(Runnable call) {
		return CompletableFuture.runAsync(call, new SimpleAsyncTaskExecutor());
	}

	private GenericApplicationContext start(String... properties) {
		GenericApplicationContext instance = JobApplication.start((beans) -> {
			beans.getBeanFactory().registerSingleton("store", this.store);
			beans.registerBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(this.database));
			beans.registerBean(Orders.class);
			JobApplication.setClock(beans, this.timeOfJobs::get);
		}, properties);
		this.instances.add(instance);
		return instance;
	}

	@EnableTransactionManagement
	static class Orders {

		private Runnable nextRun;

		@DistributedLock(name = "orders")
		@Transactional
		void place(Runnable work) {
			work.run();
		}

		void archiveWith(Runnable work) {
			this.nextRun = work;
		}

		@Scheduled(fixedDelayString = "1d", initialDelayString = "1d")
		@ScheduledLock(name = "archive")
		@Transactional
		void archive() {
			this.nextRun.run();
		}

	}

}
