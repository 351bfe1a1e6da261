package io.distributedlock.metrics;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;

import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The alert rules with the labels of Prometheus's Helm chart: all pods share one job, and
 * each has the labels of its node and of its deployment.
 */
@Tag("full")
@Tag("boot-neutral")
class AlertLabelsIntegrationTests {

	private static final String SERVICE = "job=\"kubernetes-pods\",app_kubernetes_io_name=\"%s\"";

	private static final int DEPLOYMENT = 15;

	private final AlertRules rules = new AlertRules();

	@TempDir
	private Path directory;

	@BeforeAll
	static void needsPromtool() {
		AlertRules.assumePromtool();
	}

	@Test
	void eachTroubleOfAServiceIsOneAlertThatOutlastsADeployment() throws Exception {
		addPods("gauge", "store_outage", "", "1+0");
		addPods("ratio", "attempts_total", ",name=\"order\"", "0+60");
		addPods("ratio", "attempts_failed_total", ",name=\"order\"", "0+60");
		addPods("ratio", "failures_total", ",name=\"order\",outcome=\"thrown\",reason=\"store\"", "0+60");
		addPods("errors", "store_errors_total", ",error=\"unavailable\"", "0+1");
		addPods("shop", "store_unreplicated", "", "1+0");
		addPods("shop", "attempts_total", ",name=\"order\"", "0+60");
		addPods("shop", "failures_total", ",name=\"order\",outcome=\"thrown\",reason=\"busy\"", "0+60");
		addPods("shop", "waiting", ",name=\"order\"", "60+0");
		addPods("shop", "web_refused_total", "", "0+1");
		addPods("shop", "redlock_quorum_margin", "", "-1+0");
		addPods("shop", "job_failed", ",name=\"report\"", "1+0");
		addPods("shop", "job_overdue_seconds", ",name=\"report\"", "600+60");
		for (String service : List.of("gauge", "ratio", "errors")) {
			expectOne("LockStoreFails", service);
		}
		for (String alert : List.of("LocksAreNotReplicated", "LockedCallsFail", "LockWaitersPileUp",
				"LockWaitersCrowdWebServer", "RedlockQuorumAtRisk", "RedlockQuorumLost", "ScheduledJobFailed",
				"ScheduledJobOverdue")) {
			expectOne(alert, "shop");
		}
		this.rules.expect("LockedCallsFail", SERVICE.formatted("ratio") + ",", DEPLOYMENT, false);
		this.rules.verify(this.directory);
	}

	@Test
	void summaryNamesTheService() throws Exception {
		addPods("shop", "store_outage", "", "1+0");
		this.rules.expectSummary("LockStoreFails", 3,
				"job: kubernetes-pods, app_kubernetes_io_name: shop, severity: critical",
				"Locks of shop keep failing because of Redis");
		this.rules.verify(this.directory);
	}

	@Test
	void wrongClockKeepsItsRedlockNode() throws Exception {
		// The chart sets honor_labels, so the meter's node replaces that of the pod
		String skew = "distributed_lock_redlock_node_skew_seconds{%s,pod=\"%s\",pod_template_hash=\"%<s\",node=\"%s\"}";
		for (String pod : List.of("old", "new")) {
			this.rules.add(skew.formatted(SERVICE.formatted("shop"), pod, "redis1"), "2+0x5");
			this.rules.add(skew.formatted(SERVICE.formatted("shop"), pod, "redis2"), "0+0x5");
		}
		this.rules.expect("RedlockClockSkew", "node=\"redis1\",", 5, true);
		this.rules.expect("RedlockClockSkew", "node=\"redis2\",", 5, false);
		this.rules.verify(this.directory);
	}

	@Test
	void longHoldsOfOneServiceDoNotExcuseThoseOfAnother() throws Exception {
		String lock = "{" + SERVICE + ",name=\"import\"%s}";
		this.rules.add("distributed_lock_hold_seconds_max" + lock.formatted("archive", ",outcome=\"released\""),
				"3600");
		for (String service : List.of("archive", "shop")) {
			this.rules.add("distributed_lock_active_oldest_seconds" + lock.formatted(service, ""), "600");
			this.rules.expect("LockHeldForLong", SERVICE.formatted(service) + ",", 0, service.equals("shop"));
		}
		this.rules.verify(this.directory);
	}

	@Test
	void adviceForFurtherLabelsKeepsOneAlertForEachCause() throws Exception {
		String shipped = Files.readString(AlertRules.RULES);
		assertThat(shipped).contains("add them to each \"without\" and \"ignoring\"",
				"If you add a label to LockStoreFails, add it to \"ignoring\", too");
		String edited = shipped.replace("without (", "without (ordinal, ")
			.replace("severity: critical", "severity: critical\n          team: platform")
			.replace("ignoring (", "ignoring (ordinal, team, ");
		for (int ordinal = 0; ordinal < 2; ordinal++) {
			String lock = ",name=\"order\",ordinal=\"%d\"".formatted(ordinal);
			addPods("billing", "attempts_total", lock, "0+60");
			addPods("billing", "attempts_failed_total", lock, "0+60");
			addPods("billing", "failures_total", lock + ",outcome=\"thrown\",reason=\"store\"", "0+60");
			addPods("shop", "attempts_total", lock, "0+60");
			addPods("shop", "failures_total", lock + ",outcome=\"thrown\",reason=\"busy\"", "0+60");
		}
		expectOne("LockStoreFails", "billing");
		expectOne("LockedCallsFail", "shop");
		this.rules.expect("LockedCallsFail", SERVICE.formatted("billing") + ",", DEPLOYMENT, false);
		this.rules.verify(Files.writeString(this.directory.resolve("rules.yml"), edited), this.directory);
	}

	/**
	 * Add the series of two pods, and of the two that replace them after an overlap.
	 * @param values the first value and its step
	 */
	private void addPods(String service, String meter, String tags, String values) {
		String series = "distributed_lock_" + meter + "{" + SERVICE.formatted(service) + tags
				+ ",pod_template_hash=\"%s\",pod=\"%<s%d\",instance=\"%1$s%2$d\",node=\"%1$s%2$d\"}";
		for (int pod = 0; pod < 2; pod++) {
			this.rules.add(series.formatted("old", pod), "%sx%d stale".formatted(values, DEPLOYMENT));
			this.rules.add(series.formatted("new", pod), "_x%d %sx10".formatted(DEPLOYMENT - 1, values));
		}
	}

	private void expectOne(String alert, String service) {
		IntStream.rangeClosed(DEPLOYMENT - 3, DEPLOYMENT + 8)
			.forEach((minute) -> this.rules.expect(alert, SERVICE.formatted(service) + ",", minute, true));
	}

}
