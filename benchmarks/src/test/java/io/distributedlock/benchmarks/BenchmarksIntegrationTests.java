package io.distributedlock.benchmarks;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

import io.distributedlock.benchmarks.measure.Effort;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs {@link Benchmarks} for a moment, with its own Redis and worker JVMs, so that they
 * keep working. What they measure means nothing here.
 */
@Tag("full")
@Tag("nightly")
class BenchmarksIntegrationTests {

	private static final Effort MOMENT = new Effort(1, 1, Duration.ofMillis(50), Duration.ofMillis(50), 1,
			Duration.ofMillis(50), Duration.ofMillis(300), 1, Duration.ofMillis(100), Duration.ofSeconds(1),
			Duration.ofMillis(100));

	private final ByteArrayOutputStream console = new ByteArrayOutputStream();

	@TempDir
	private Path out;

	@Test
	void measuresAndReportsAndLeavesNoProcessBehind() throws Exception {
		List<ProcessHandle> before = ProcessHandle.current().children().toList();
		BenchmarkOptions options = new BenchmarkOptions("--only", "uncontended-pair", "--contestants", "bare,ours",
				"--out", this.out.toString());
		new Benchmarks(options, MOMENT, new PrintStream(this.console, true, StandardCharsets.UTF_8)).run();
		String report = Files.readString(this.out.resolve("results.md"));
		assertThat(report).as(this.console.toString(StandardCharsets.UTF_8))
			.contains("| bare limit |", "| ours |", "× bare limit", "† The JIT compiler did not rest")
			.doesNotContain("failed");
		assertThat(Files.readAllLines(this.out.resolve("results.csv")))
			.anyMatch((line) -> line.startsWith("uncontended-pair,\"bare limit\",\"commands/pair\",1,2."))
			.anyMatch((line) -> line.startsWith("uncontended-pair,\"ours\",\"p50 µs\",1,"));
		assertThat(ProcessHandle.current().children()).containsExactlyElementsOf(before);
	}

	@Test
	void measuresTheAnnotatedCallBesideThePeers() throws Exception {
		BenchmarkOptions options = new BenchmarkOptions("--headline", "--only", "1-ms,once,mono-far", "--contestants",
				"app-ours,app-shedlock,app-spring", "--out", this.out.toString());
		new Benchmarks(options, MOMENT, new PrintStream(this.console, true, StandardCharsets.UTF_8)).run();
		assertThat(this.console.toString(StandardCharsets.UTF_8)).doesNotContain("failed")
			.contains("| 64 threads, 1 ms |", "| 64 threads, `onceFor`, 1 ms |", "@DistributedLock: warm-up of ",
					"† The JIT compiler did not rest");
		assertThat(Files.readString(this.out.resolve("results.csv"))).contains(
				"annotated-1-ms,\"@DistributedLock\",\"bytes/call\",1,",
				"annotated-1-ms,\"ShedLock's @SchedulerLock\",", "annotated-1-ms,\"Spring Integration\",",
				"annotated-once,\"@DistributedLock\",", "annotated-mono-far,\"@DistributedLock\",");
	}

	@Test
	void measuresTheWaitForAReplicaBesideRedisson() throws Exception {
		BenchmarkOptions options = new BenchmarkOptions("--headline", "--only", "replica-far", "--out",
				this.out.toString());
		new Benchmarks(options, MOMENT, new PrintStream(this.console, true, StandardCharsets.UTF_8)).run();
		assertThat(this.console.toString(StandardCharsets.UTF_8)).doesNotContain("failed");
		assertThat(Files.readString(this.out.resolve("results.csv"))).contains(
				"annotated-replica-far-1-thread,\"@DistributedLock\",",
				"annotated-replica-far-64-threads,\"Redisson RLock\",");
	}

	/**
	 * The second holders do not depend on the speed of the machine. Calls can fail if
	 * other work stalls it for seconds, so the night runs one test at a time.
	 */
	@ParameterizedTest
	@CsvSource({ "sentinel-planned, true", "sentinel-crash, false", "address-planned, true", "address-crash, false",
			"cluster-planned, true", "cluster-crash, false", "replica-restarts, true", "replica-loads, true",
			"replica-hangs, false", "sentinel-busy-replica, false", "sentinel-late, false", "sentinel-restart, false" })
	void failoverLosesNoLockThatWaitedForReplicas(String fault, boolean allCallsSucceed) throws Exception {
		BenchmarkOptions options = new BenchmarkOptions("--full", "--only", "failover-" + fault, "--out",
				this.out.toString());
		new Benchmarks(options, MOMENT, new PrintStream(this.console, true, StandardCharsets.UTF_8)).run();
		String results = Files.readString(this.out.resolve("results.csv"));
		for (String contestant : List.of("defaults", "wait-for-replicas=true")) {
			assertThat(results).as(this.console.toString(StandardCharsets.UTF_8))
				.contains(none(contestant, "second holders"), none(contestant, "locks in an unknown state"));
		}
		if (allCallsSucceed) {
			assertThat(results).contains(none("wait-for-replicas=true", "failed calls"));
		}
		if (allCallsSucceed || fault.equals("replica-hangs")) {
			assertThat(results).contains(none("defaults", "failed calls"));
		}
		if (fault.endsWith("crash") || fault.equals("sentinel-late")) {
			assertThat(results).as("the fault loses unconfirmed locks")
				.containsPattern("\"wait-for-replicas=false\",\"second holders\",1,[1-9]");
		}
	}

	private static String none(String contestant, String metric) {
		return "\"%s\",\"%s\",1,0.0,".formatted(contestant, metric);
	}

	@Test
	void measuresAClusterAndAnOverloadARoundTripAway() throws Exception {
		BenchmarkOptions options = new BenchmarkOptions("--only", "cluster,overload", "--contestants", "ours",
				"--round-trip", "100", "--out", this.out.toString());
		new Benchmarks(options, MOMENT, new PrintStream(this.console, true, StandardCharsets.UTF_8)).run();
		assertThat(Files.readAllLines(this.out.resolve("results.csv")))
			.as(this.console.toString(StandardCharsets.UTF_8))
			.anyMatch((line) -> line.startsWith("overload,"))
			.filteredOn((line) -> line.startsWith("cluster-") && line.contains("p50"))
			.map((line) -> Double.parseDouble(line.split(",", -1)[4]))
			.singleElement()
			.satisfies((micros) -> assertThat(micros).as("a pair takes two round trips").isGreaterThan(200_000));
	}

}
