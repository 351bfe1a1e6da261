package io.distributedlock.interceptor.remedies;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.engine.LockTemplate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the remedies for a cron schedule whose lock only makes the instances take
 * turns. Two jobs that share that lock must both run, once, and one after the other.
 */
@Tag("full")
class ScheduleRemediesTests {

	@RegisterExtension
	private final Installation installation = new Installation();

	private final Journal journal = this.installation.journal;

	@Test
	void jobsWithNewNamesTakeTheirCommonLockInside() {
		assertThat(this.installation.refusalOf(Scheduling.class, CommonLock.class))
			.contains("To run it on one instance, write @ScheduledLock instead. If other "
					+ "jobs or code share this lock, give the job a new name, and take this lock inside it with "
					+ "LockOperations and a waitTime that outlasts them.");

		ApplicationContext instance = this.installation.start(Scheduling.class, Jobs.class);
		Jobs here = instance.getBean(Jobs.class);
		Jobs there = this.installation.start(Scheduling.class, Jobs.class).getBean(Jobs.class);
		CompletableFuture<Void> export = new CompletableFuture<>();
		this.journal.atNextWrite(() -> {
			there.load();
			export.completeAsync(() -> {
				here.export();
				return null;
			}, new SimpleAsyncTaskExecutor());
			awaitWaiter(instance);
		});
		here.load();
		assertThat(export).succeedsWithin(Installation.PATIENCE);
		assertThat(this.journal.entries()).containsExactly("imported", "exported");
	}

	@Test
	void fencedLockStaysWhereItIsAndAJobCallsIt() {
		assertThat(this.installation.refusalOf(Scheduling.class, FencedSchedule.class))
			.contains("To run it on one instance, move @Scheduled to a method of another "
					+ "bean that calls this one, and has a @ScheduledLock with a new name. Keep the fenced lock "
					+ "and the transaction here, with a waitTime that outlasts other holders.");

		ApplicationContext instance = this.installation.start(Scheduling.class, InterestJob.class, Accounts.class);
		InterestJob there = this.installation.start(Scheduling.class, InterestJob.class, Accounts.class)
			.getBean(InterestJob.class);
		Accounts accounts = instance.getBean(Accounts.class);
		this.journal.atNextWrite(there::run);
		instance.getBean(InterestJob.class).run();
		assertThat(this.journal.excludes(accounts::payInterest, accounts::deposit)).isTrue();
		assertThat(this.journal.entries()).containsExactly("paid interest", "paid interest", "deposited");
	}

	@Test
	void waitTimeLeavesTheWarningThatTheRefusalHasAnnounced() {
		String remedy = "To run it on each instance, set a waitTime that covers all runs, and "
				+ "ignore the remaining warning. For a rolling deployment, see "
				+ "docs/reference/scheduled-jobs.md#changing-a-jobs-annotation.";
		assertThat(this.installation.refusalOf(Scheduling.class, CommonLock.class)).endsWith(remedy);
		assertThat(this.installation.warningOf(Scheduling.class, OnEachInstance.class)).endsWith(remedy);
	}

	private static void awaitWaiter(ApplicationContext instance) {
		LockTemplate locks = instance.getBean(LockTemplate.class);
		Awaitility.await()
			.atMost(Installation.PATIENCE)
			.pollInterval(Duration.ofMillis(10))
			.until(() -> locks.activity(10).waits().stream().anyMatch((wait) -> wait.key().equals("catalogue")));
	}

	static class CommonLock {

		@Scheduled(cron = Installation.NEVER)
		@DistributedLock(name = "catalogue")
		void load() {
		}

		@Scheduled(cron = Installation.NEVER)
		@DistributedLock(name = "catalogue")
		void export() {
		}

	}

	static class Jobs extends Writer {

		private static final LockSpec CATALOGUE = LockSpec.of("catalogue").withWaitTime(Duration.ofMinutes(1));

		@Autowired
		LockOperations locks;

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "import")
		void load() {
			this.locks.executeWithoutResult(CATALOGUE, (lease) -> this.journal.write("imported"));
		}

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "export")
		void export() {
			this.locks.executeWithoutResult(CATALOGUE, (lease) -> this.journal.write("exported"));
		}

	}

	static class FencedSchedule {

		@Scheduled(cron = Installation.NEVER)
		@DistributedLock(name = "accounts", fenced = true)
		@Transactional
		void payInterest() {
		}

	}

	static class InterestJob {

		@Autowired
		Accounts accounts;

		@Scheduled(cron = Installation.NEVER)
		@ScheduledLock(name = "interest")
		void run() {
			this.accounts.payInterest();
		}

	}

	static class Accounts extends Writer {

		@DistributedLock(name = "accounts", fenced = true, waitTime = "1m")
		@Transactional
		void payInterest() {
			this.journal.write("paid interest");
		}

		@DistributedLock(name = "accounts", fenced = true)
		@Transactional
		void deposit() {
			this.journal.write("deposited");
		}

	}

	static class OnEachInstance {

		@Scheduled(cron = Installation.NEVER)
		@DistributedLock(name = "catalogue", waitTime = "10m")
		void reload() {
		}

	}

}
