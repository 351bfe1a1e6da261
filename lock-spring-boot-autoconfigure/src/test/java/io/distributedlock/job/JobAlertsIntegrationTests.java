package io.distributedlock.job;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.stream.Stream;

import io.distributedlock.job.SimulatedJob.Instance;
import io.distributedlock.metrics.JobMeters;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Prometheus evaluates the shipped alert rules on what two instances expose. They are
 * scraped once in each simulated minute.
 */
@Tag("full")
@Tag("boot-neutral")
class JobAlertsIntegrationTests {

	private static final Path RULES = Path.of("..", "docs", "operations", "prometheus-alerts.yml").toAbsolutePath();

	private static final Optional<Path> PROMTOOL = Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
		.map((directory) -> Path.of(directory, "promtool"))
		.filter(Files::isExecutable)
		.findFirst();

	@AutoClose
	private final SimulatedJob job = new SimulatedJob();

	private final Map<String, List<String>> series = new LinkedHashMap<>();

	private List<Instance> instances;

	private int minutes;

	@TempDir
	private Path directory;

	@BeforeAll
	static void needsPromtool() {
		assumeTrue(PROMTOOL.isPresent(), "No promtool is installed");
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
				for (String line : registry.scrape().lines().filter((each) -> !each.startsWith("#")).toList()) {
					String[] sample = line.replace("{", "{instance=\"" + i + "\",").split(" ", -1);
					this.series.computeIfAbsent(sample[0], (name) -> new ArrayList<>()).add(sample[1]);
				}
			}
		}
	}

	private void assertAlerts(IntPredicate failed, IntPredicate overdue) throws IOException, InterruptedException {
		assertThat(this.series).hasSize(3 * this.instances.size());
		StringBuilder test = new StringBuilder(
				"rule_files: ['%s']\nevaluation_interval: 1m\ntests:\n- interval: 1m\n  input_series:\n"
					.formatted(RULES));
		this.series.forEach((name, values) -> test
			.append("  - {series: '%s', values: '%s'}\n".formatted(name, String.join(" ", values))));
		test.append("  promql_expr_test:\n");
		for (int minute = 0; minute < this.minutes; minute++) {
			test.append(expectation("ScheduledJobFailed", minute, failed.test(minute)));
			test.append(expectation("ScheduledJobOverdue", minute, overdue.test(minute)));
		}
		Path file = Files.writeString(this.directory.resolve("test.yml"), test);
		Path output = this.directory.resolve("output");
		Process promtool = new ProcessBuilder(PROMTOOL.orElseThrow().toString(), "test", "rules", file.toString())
			.redirectErrorStream(true)
			.redirectOutput(output.toFile())
			.start();
		try {
			assertThat(promtool.waitFor(3, TimeUnit.MINUTES)).isTrue();
			assertThat(promtool.exitValue()).as(Files.readString(output)).isZero();
		}
		finally {
			promtool.destroyForcibly();
		}
	}

	private static String expectation(String alert, int minute, boolean firing) {
		return ("  - {expr: 'count(ALERTS{alertname=\"%s\",alertstate=\"firing\",name=\"job\"}) or vector(0)', "
				+ "eval_time: %dm, exp_samples: [{labels: '{}', value: %d}]}\n")
			.formatted(alert, minute, firing ? 1 : 0);
	}

}
