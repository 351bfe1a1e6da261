package io.distributedlock.job;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.IntPredicate;

import io.distributedlock.job.SimulatedJob.Instance;
import io.distributedlock.metrics.AlertRules;
import io.distributedlock.metrics.JobMeters;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Prometheus evaluates the shipped alert rules on what two instances expose. They are
 * scraped once in each simulated minute.
 */
@Tag("full")
@Tag("boot-neutral")
class JobAlertsIntegrationTests {

	@AutoClose
	private final SimulatedJob job = new SimulatedJob();

	private final AlertRules rules = new AlertRules();

	private List<Instance> instances;

	private int minutes;

	@TempDir
	private Path directory;

	@BeforeAll
	static void needsPromtool() {
		AlertRules.assumePromtool();
	}

	@Test
	void jobThatFailsAfterATimeoutAlertsWithoutABreakUntilASuccess() throws Exception {
		startTwo("cron");
		this.job.runTime = Duration.ofMinutes(57);
		this.job.failing = true;
		scrapeUntil(250);
		this.job.failing = false;
		scrapeUntil(330);
		assertAlerts((minute) -> minute >= 117 + 5 && minute < 297, (minute) -> false);
	}

	@Test
	void lostRecordDoesNotAlert() throws Exception {
		startTwo("cron");
		scrapeUntil(70);
		this.job.loseRecord();
		scrapeUntil(130);
		assertAlerts((minute) -> false, (minute) -> false);
	}

	@Test
	void initialDelayAndLongRunWithAFixedDelayDoNotAlert() throws Exception {
		startTwo("delay");
		this.job.runTime = Duration.ofHours(3);
		scrapeUntil(450);
		assertAlerts((minute) -> false, (minute) -> false);
	}

	@Test
	void jobInCodeThatHangsAlerts() throws Exception {
		this.instances = List.of(this.job.startInCode(JobGaugesTests.schedule("cron")));
		this.job.runTime = SimulatedJob.FOR_EVER;
		scrapeUntil(200);
		assertAlerts((minute) -> false, (minute) -> minute >= 120 + 7);
	}

	@Test
	void taskThatThrowsBeforeItsCallAlertsUntilTheJobRuns() throws Exception {
		this.instances = List.of(this.job.startInCode(JobGaugesTests.schedule("cron")));
		scrapeUntil(70);
		this.job.taskThrows = true;
		scrapeUntil(200);
		this.job.taskThrows = false;
		scrapeUntil(250);
		assertAlerts((minute) -> false, (minute) -> minute >= 120 + 7 && minute < 240);
	}

	private void startTwo(String kind) {
		this.instances = List.of(this.job.start(JobGaugesTests.schedule(kind)),
				this.job.start(JobGaugesTests.schedule(kind)));
	}

	private void scrapeUntil(int end) {
		for (; this.minutes < end; this.minutes++) {
			this.job.until(this.minutes);
			for (int i = 0; i < this.instances.size(); i++) {
				// New meters have no reading left from the minute before
				PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
				new JobMeters(this.instances.get(i).jobs).bindTo(registry);
				this.rules.scrape(this.minutes, i, registry);
			}
		}
	}

	private void assertAlerts(IntPredicate failed, IntPredicate overdue) throws IOException, InterruptedException {
		assertThat(this.rules.numberOfSeries()).isEqualTo(3 * this.instances.size());
		for (int minute = 0; minute < this.minutes; minute++) {
			this.rules.expect("ScheduledJobFailed", "name=\"job\",", minute, failed.test(minute));
			this.rules.expect("ScheduledJobOverdue", "name=\"job\",", minute, overdue.test(minute));
		}
		this.rules.verify(this.directory);
	}

}
