package io.distributedlock.metrics.drill;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

import com.jayway.jsonpath.JsonPath;
import io.distributedlock.metrics.AlertRules;
import io.distributedlock.metrics.drill.Scenarios.Scenario;
import io.distributedlock.testsupport.PrometheusProcess;
import io.distributedlock.testsupport.PrometheusProcess.Alert;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.yaml.snakeyaml.Yaml;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * A real Prometheus with the shipped rules scrapes the services of {@link Scenarios}, in
 * real time, for about a quarter of an hour. It scrapes each instance in three jobs:
 * every 15 seconds in a job of its service, and every minute in two jobs for all. In one
 * of those, a label that the rules do not know names the service. The other has the
 * labels of Prometheus's Helm chart.
 */
@Tag("full")
@Tag("nightly")
@Tag("boot-neutral")
@Timeout(1500)
@ExtendWith(OutputCaptureExtension.class)
class AlertDrillIntegrationTests {

	private static final Path DASHBOARD = AlertRules.RULES.resolveSibling("grafana-dashboard.json");

	private static final String SHARED_JOB = "pods";

	private static final String HELM_JOB = "kubernetes-pods";

	private static final String HELM_LABEL = "app_kubernetes_io_name";

	private static final Pattern QUOTED = Pattern.compile("\"([^\"]+)\"");

	private static final Pattern REQUEST = Pattern.compile("(/actuator/[\\w?=]+)");

	@AutoClose
	private final Fleet fleet = new Fleet();

	private final SoftAssertions softly = new SoftAssertions();

	/**
	 * Each alert that has fired, by its service and name.
	 */
	private final Map<String, Alert> fired = new TreeMap<>();

	/**
	 * The service and name of an alert, once for each time that it has begun.
	 */
	private final List<String> beginnings = new ArrayList<>();

	private Set<Map<String, String>> firing = Set.of();

	private PrometheusProcess prometheus;

	@TempDir
	private Path directory;

	@Test
	void eachFaultRaisesItsAlertsForItsServiceAlone(CapturedOutput log) throws Exception {
		PrometheusProcess.assumeProgram("prometheus");
		AlertRules.checkSyntax(this.directory);
		List<Scenario> scenarios = new Scenarios(this.fleet).prepare();
		startPrometheus();
		scenarios.forEach((scenario) -> scenario.begin().run());
		Set<String> expected = expectedAlerts(scenarios);
		this.softly.check(() -> await().atMost(Duration.ofMinutes(16))
			.pollInterval(Duration.ofSeconds(5))
			.pollInSameThread()
			.untilAsserted(() -> assertThat(collectAlerts()).containsAll(expected)));
		this.softly.assertThat(this.fired.keySet()).as("alerts").isSubsetOf(expected);
		this.softly.assertThat(this.beginnings).as("each alert begins once").doesNotHaveDuplicates();
		this.softly.assertThat(this.prometheus.query("ALERTS{alertname='LockedCallsFail'}"))
			.as("no outage is about to be repeated")
			.extracting(AlertDrillIntegrationTests::describe)
			.isSubsetOf(expected);
		this.softly.assertThat(this.fired.values()).extracting(Alert::name).containsAll(shippedAlerts());
		this.softly.assertThat(this.prometheus.firingAlerts())
			.as("alerts of incidents end by themselves")
			.extracting(Alert::name)
			.doesNotContain("LockLost", "FenceRefusedCommit", "LockDeadlock", "LockedMethodsRunUnlocked");
		checkTexts(log.getAll());
		checkCauseOfWaitingJob("payroll", "is not available");
		checkCauseOfWaitingJob("invoices", "NOAUTH");
		checkDashboard();
		checkDashboardWithHelmLabels();
		this.softly.assertAll();
	}

	private void startPrometheus() throws IOException {
		List<Map<String, Object>> jobs = new ArrayList<>();
		this.fleet.instances()
			.stream()
			.collect(Collectors.groupingBy(Instance::service))
			.forEach((service, instances) -> jobs.add(job(service, "15s", instances)));
		jobs.add(job(SHARED_JOB, "1m", this.fleet.instances()));
		jobs.add(job(HELM_JOB, "1m", this.fleet.instances()));
		String configuration = new Yaml().dump(Map.of("global", Map.of("evaluation_interval", "30s"), "rule_files",
				List.of(AlertRules.RULES.toString()), "scrape_configs", jobs));
		this.prometheus = this.fleet.own(new PrometheusProcess(this.directory, configuration));
		await().atMost(Duration.ofMinutes(3))
			.pollInterval(Duration.ofSeconds(1))
			.until(() -> this.prometheus.query("up == 1").size() == 3 * this.fleet.instances().size());
	}

	private static Map<String, Object> job(String name, String interval, List<Instance> instances) {
		List<Map<String, Object>> targets = new ArrayList<>();
		for (Instance instance : instances) {
			Map<String, String> labels = switch (name) {
				case SHARED_JOB -> Map.of("workload", instance.service());
				case HELM_JOB -> helmLabels(instance, targets.size());
				default -> Map.of();
			};
			targets.add(Map.of("targets", List.of(instance.address()), "labels", labels));
		}
		return Map.of("job_name", name, "scrape_interval", interval, "metrics_path", "/actuator/prometheus",
				"honor_labels", name.equals(HELM_JOB), "static_configs", targets);
	}

	/**
	 * Each pod has its own node and its own revision, as during a deployment.
	 */
	private static Map<String, String> helmLabels(Instance instance, int number) {
		return Map.of(HELM_LABEL, instance.service(), "namespace", "production", "pod", "pod" + number, "node",
				"worker" + number, "pod_template_hash", "revision" + number);
	}

	private static Set<String> expectedAlerts(List<Scenario> scenarios) {
		Set<String> expected = new TreeSet<>();
		for (Scenario scenario : scenarios) {
			for (String alert : scenario.alerts()) {
				for (String label : List.of("job", "workload", HELM_LABEL)) {
					expected.add("%s=%s: %s".formatted(label, scenario.service(), alert));
				}
			}
		}
		return expected;
	}

	private static List<String> shippedAlerts() throws IOException {
		return JsonPath.read(new Yaml().<Object>load(Files.readString(AlertRules.RULES)), "$..alert");
	}

	private Set<String> collectAlerts() throws IOException {
		List<Alert> alerts = this.prometheus.firingAlerts();
		for (Alert alert : alerts) {
			this.fired.putIfAbsent(describe(alert.labels()), alert);
			if (!this.firing.contains(alert.labels())) {
				this.beginnings.add(describe(alert.labels()));
			}
		}
		this.firing = alerts.stream().map(Alert::labels).collect(Collectors.toSet());
		return this.fired.keySet();
	}

	private static String describe(Map<String, String> alert) {
		String label = switch (alert.get("job")) {
			case SHARED_JOB -> "workload";
			case HELM_JOB -> HELM_LABEL;
			default -> "job";
		};
		return "%s=%s: %s".formatted(label, alert.get(label), alert.get("alertname"));
	}

	/**
	 * Check that each summary names its service, and that the requests, log lines and
	 * panels of each description exist.
	 */
	private void checkTexts(String log) throws IOException, InterruptedException {
		for (Instance instance : this.fleet.instances()) {
			for (Alert alert : this.fired.values()) {
				if (instance.service().equals(alert.labels().getOrDefault(HELM_LABEL, alert.labels().get("job")))) {
					this.softly.assertThat(alert.annotations().get("summary")).contains(instance.service());
					checkDescription(alert.annotations().get("description"), instance, log);
				}
			}
		}
	}

	private void checkDescription(String description, Instance instance, String log)
			throws IOException, InterruptedException {
		String dashboard = Files.readString(DASHBOARD);
		for (String request : find(REQUEST, description)) {
			HttpResponse<String> response = instance.get(request.endsWith("=") ? request + "order::0" : request);
			// A request for a key needs Redis
			this.softly.assertThat(response.statusCode()).as(request).isIn(200, 503);
		}
		this.softly.assertThat(find(QUOTED, description))
			.as(description)
			.allMatch((text) -> log.contains(text) || dashboard.contains(text));
	}

	private void checkCauseOfWaitingJob(String service, String cause) throws IOException, InterruptedException {
		for (Instance instance : this.fleet.instances()) {
			if (instance.service().equals(service)) {
				this.softly.assertThat(instance.get("/actuator/locks?scope=jobs").body()).contains(cause);
			}
		}
	}

	private static List<String> find(Pattern pattern, String text) {
		return pattern.matcher(text).results().map((match) -> match.group(1)).toList();
	}

	private void checkDashboard() throws IOException {
		String dashboard = Files.readString(DASHBOARD);
		for (String query : JsonPath.<List<String>>read(dashboard, "$..expr")) {
			this.softly.assertThat(this.prometheus.query(forJob(query, ".*"))).as(query).isNotEmpty();
			this.softly.assertThat(this.prometheus.query(forJob(query, "billing")))
				.as(query)
				.allMatch((labels) -> labels.get("job").equals("billing"));
		}
		for (String variable : JsonPath.<List<String>>read(dashboard, "$..definition")) {
			String selector = variable.replaceAll("label_values\\((.*), \\w+\\)", "$1");
			this.softly.assertThat(this.prometheus.query(forJob(selector, ".*"))).as(variable).isNotEmpty();
		}
	}

	/**
	 * Check that each panel has data, and that those of Redlock show its nodes instead of
	 * the pods' nodes.
	 */
	private void checkDashboardWithHelmLabels() throws IOException {
		for (String query : JsonPath.<List<String>>read(Files.readString(DASHBOARD), "$..expr")) {
			List<Map<String, String>> series = this.prometheus.query(forJob(query, HELM_JOB));
			this.softly.assertThat(series).as(query).isNotEmpty();
			if (query.contains("redlock_node")) {
				this.softly.assertThat(series).as(query).allMatch((labels) -> labels.get("node").contains("127.0.0.1"));
			}
		}
	}

	/**
	 * Replace the variables of a query, as Grafana does.
	 */
	private static String forJob(String query, String job) {
		return query.replace("$__rate_interval", "5m").replace("$job", job).replaceAll("\\$\\w+", ".*");
	}

}
