package io.distributedlock.job;

import java.util.ArrayDeque;
import java.util.Queue;

import io.distributedlock.ScheduledLock;
import io.distributedlock.job.SimulatedDeployment.Instance;
import io.distributedlock.job.SimulatedDeployment.PlannedFailure;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.core.task.TaskRejectedException;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * What {@link OwedRunRetry} logs if it cannot plan the retry of a failed run.
 */
@Tag("boot-neutral")
class OwedRunRetryTests {

	@AutoClose
	private final SimulatedDeployment world = new SimulatedDeployment();

	@AutoClose
	private final OwnLog log = new OwnLog();

	private final Instance instance = this.world.add();

	private OwedRunRetry retry;

	@BeforeEach
	void failOnce() {
		this.instance.context.registerBean(Failing.class);
		this.instance.context.refresh();
		this.retry = this.instance.jobs().retries().all().iterator().next();
		this.world.until(0);
		this.world.skipTo(1);
	}

	@Test
	void unexpectedExceptionIsReportedOnce() {
		this.instance.scheduler.failure = new IllegalStateException("planned");
		this.retry.checkAndPlanNext(Runnable::run);
		this.retry.checkAndPlanNext(Runnable::run);
		assertThat(this.log.warnings()).singleElement().asString().contains("Job 'job' cannot be retried", "planned");
	}

	@Test
	void rejectionIsNotReported() {
		this.instance.scheduler.failure = new TaskRejectedException("planned");
		this.retry.checkAndPlanNext(Runnable::run);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void outageIsNotReported() {
		this.world.down = true;
		this.retry.checkAndPlanNext(Runnable::run);
		assertThat(this.log.warnings()).isEmpty();
	}

	@Test
	void exceptionAfterAShutdownHasBegunIsNotReported() {
		this.instance.scheduler.failure = new IllegalStateException("planned");
		Queue<Runnable> steps = new ArrayDeque<>();
		this.retry.checkAndPlanNext(steps::add);
		steps.remove().run();
		this.instance.context.stop();
		steps.remove().run();
		assertThat(this.log.warnings()).isEmpty();
	}

	static class Failing {

		@Scheduled(cron = "0 0 6 * * *", zone = "UTC")
		@ScheduledLock(name = "job", retryFor = "6h")
		void run() {
			throw new PlannedFailure();
		}

	}

}
