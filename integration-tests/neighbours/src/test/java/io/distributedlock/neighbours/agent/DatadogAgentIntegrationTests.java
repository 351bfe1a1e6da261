package io.distributedlock.neighbours.agent;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs {@link JobForms} with and without Datadog's tracing agent, which wraps each
 * scheduled task.
 */
@Tag("full")
@Tag("secondary")
class DatadogAgentIntegrationTests {

	private static final String CLASS_PATH = System.getProperty("java.class.path");

	private static final String ALL_ONCE = "[async, cron, delay, lambda a, lambda b, loop a, loop b, rate, reactive, reference]";

	private static final List<String> RESULTS = List.of("RESULT one thread: " + ALL_ONCE, "RESULT pool: " + ALL_ONCE,
			"RESULT thread for each task: " + ALL_ONCE,
			"RESULT outage: [async, cron, delay, rate, reactive, reference]");

	@TempDir
	Path directory;

	@Test
	void eachJobRunsOnceWithoutTheAgent() throws Exception {
		assertThatEachJobRanOnce(run(List.of()));
	}

	@Test
	void eachJobRunsOnceUnderTheAgentAndIsTraced() throws Exception {
		// A socket that is bound but does not listen keeps its port closed
		try (Socket closed = new Socket()) {
			closed.bind(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0));
			List<String> output = run(agent(closed.getLocalPort()));
			assertThatEachJobRanOnce(output);
			assertThat(List.of("Jobs.cron", "Jobs.rate", "Jobs.delay", "Jobs.async", "Tasks.billAll"))
				.allMatch((method) -> output.stream()
					.anyMatch((line) -> line.contains("scheduled.call") && line.contains(method)));
		}
	}

	private static void assertThatEachJobRanOnce(List<String> output) {
		assertThat(output.stream().filter((line) -> line.startsWith("RESULT"))).isEqualTo(RESULTS);
		assertThat(output).noneMatch((line) -> line.contains("due times"));
	}

	/**
	 * Return the options with which the agent only logs its traces, and knows no other
	 * address than a closed port on loopback.
	 */
	private static List<String> agent(int port) {
		String jar = Stream.of(CLASS_PATH.split(File.pathSeparator))
			.filter((entry) -> entry.contains("dd-java-agent"))
			.findFirst()
			.orElseThrow();
		List<String> options = new ArrayList<>(List.of("-javaagent:" + jar, "-Ddd.writer.type=LoggingWriter",
				"-Ddatadog.slf4j.simpleLogger.defaultLogLevel=info", "-Ddd.trace.agent.url=http://127.0.0.1:" + port,
				"-Ddd.agent.host=127.0.0.1", "-Ddd.trace.agent.port=" + port));
		for (String statistics : List.of("dogstatsd", "jmxfetch.statsd")) {
			options.add("-Ddd.%s.host=127.0.0.1".formatted(statistics));
			options.add("-Ddd.%s.port=%d".formatted(statistics, port));
		}
		for (String part : List.of("jmxfetch", "runtime.metrics", "trace.health.metrics", "instrumentation.telemetry",
				"remote_config", "remote.configuration", "profiling", "crashtracking", "appsec",
				"dynamic.instrumentation", "code.origin.for.spans", "feature.flags")) {
			options.add("-Ddd.%s.enabled=false".formatted(part));
		}
		return options;
	}

	private List<String> run(List<String> options) throws IOException, InterruptedException {
		List<String> command = new ArrayList<>(
				List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1",
						"-Xmx512m"));
		command.addAll(options);
		command.addAll(List.of("-cp", CLASS_PATH, JobForms.class.getName()));
		Path output = this.directory.resolve("output");
		ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
		// The machine may have settings for a real account
		builder.environment().keySet().removeIf((name) -> name.startsWith("DD_"));
		Process process = builder.start();
		try {
			assertThat(process.waitFor(5, TimeUnit.MINUTES)).as("the program has ended").isTrue();
		}
		finally {
			process.destroyForcibly();
		}
		System.out.println(Files.readString(output));
		return Files.readAllLines(output);
	}

}
