package io.distributedlock.testsupport;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

import com.jayway.jsonpath.JsonPath;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * An installed Prometheus on the loopback interface, as a child process.
 */
public final class PrometheusProcess implements AutoCloseable {

	private final String address = RedisEndpoint.LOOPBACK + ":" + FreePorts.next();

	private final ChildProcess process;

	/**
	 * Start the server.
	 * @param directory gets its configuration and data
	 */
	public PrometheusProcess(Path directory, String configuration) throws IOException {
		Path file = Files.writeString(directory.resolve("prometheus.yml"), configuration);
		this.process = ChildProcess.start(List.of(assumeProgram("prometheus").toString(), "--config.file=" + file,
				"--storage.tsdb.path=" + directory.resolve("data"), "--web.listen-address=" + this.address));
		this.process.awaitLine((line) -> line.contains("Server is ready"), Duration.ofMinutes(2));
	}

	/**
	 * Return the path of a program of Prometheus, or skip the test if there is none.
	 */
	public static Path assumeProgram(String name) {
		Optional<Path> program = Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
			.map((directory) -> Path.of(directory, name))
			.filter(Files::isExecutable)
			.findFirst();
		assumeTrue(program.isPresent(), () -> "No " + name + " is installed");
		return program.get();
	}

	/**
	 * Return the labels of each series that a query finds now.
	 */
	public List<Map<String, String>> query(String expression) throws IOException {
		return get("query?query=" + URLEncoder.encode(expression, StandardCharsets.UTF_8), "$.data.result[*].metric");
	}

	public List<Alert> firingAlerts() throws IOException {
		List<Map<String, Map<String, String>>> alerts = get("alerts", "$.data.alerts[?(@.state == 'firing')]");
		return alerts.stream().map((alert) -> new Alert(alert.get("labels"), alert.get("annotations"))).toList();
	}

	private <T> T get(String path, String jsonPath) throws IOException {
		return JsonPath.read(URI.create("http://" + this.address + "/api/v1/" + path).toURL().openStream(), jsonPath);
	}

	@Override
	public void close() {
		this.process.close();
	}

	/**
	 * An alert that fires.
	 *
	 * @param labels its labels
	 * @param annotations its texts
	 */
	public record Alert(Map<String, String> labels, Map<String, String> annotations) {

		public String name() {
			return this.labels.get("alertname");
		}

	}

}
