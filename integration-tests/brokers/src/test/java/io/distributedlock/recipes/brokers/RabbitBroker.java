package io.distributedlock.recipes.brokers;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

import org.awaitility.Awaitility;
import org.junit.jupiter.api.Assumptions;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * RabbitMQ, from the programs {@code rabbitmq-server} and {@code epmd} on the
 * {@code PATH}.
 */
final class RabbitBroker implements Broker {

	private final List<Process> processes = new ArrayList<>();

	private final Map<String, String> environment = new HashMap<>();

	private final int port = Broker.freePort();

	private final int streamPort = Broker.freePort();

	/**
	 * Start a broker, or skip the test if RabbitMQ is not installed.
	 */
	RabbitBroker(Path directory) throws IOException {
		Path server = find("rabbitmq-server");
		Path portMapper = find("epmd");
		int mapperPort = Broker.freePort();
		Path settings = Files.writeString(directory.resolve("rabbitmq.conf"),
				"listeners.tcp.1 = 127.0.0.1:%d\nstream.listeners.tcp.1 = 127.0.0.1:%d\n".formatted(this.port,
						this.streamPort));
		Path plugins = Files.writeString(directory.resolve("plugins"), "[rabbitmq_stream].\n");
		this.environment.put("HOME", directory.toString());
		this.environment.put("ERL_EPMD_ADDRESS", "127.0.0.1");
		this.environment.put("ERL_EPMD_PORT", String.valueOf(mapperPort));
		this.environment.put("ERL_FLAGS", "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}");
		this.environment.put("RABBITMQ_CONFIG_FILE", settings.toString());
		this.environment.put("RABBITMQ_DIST_PORT", String.valueOf(Broker.freePort()));
		this.environment.put("RABBITMQ_ENABLED_PLUGINS_FILE", plugins.toString());
		this.environment.put("RABBITMQ_LOG_BASE", directory.toString());
		this.environment.put("RABBITMQ_MNESIA_BASE", directory.resolve("data").toString());
		this.environment.put("RABBITMQ_NODENAME", "recipes@localhost");
		try {
			// Erlang would start its port mapper as a daemon, which outlives the test
			serve(portMapper, mapperPort, directory.resolve("epmd.log"));
			serve(server, this.port, directory.resolve("server.log"));
		}
		catch (IOException | RuntimeException | AssertionError ex) {
			stop();
			throw ex;
		}
	}

	private static Path find(String program) {
		// Debian's program on the PATH is a wrapper that changes the user
		Path path = Stream
			.concat(Stream.of("/usr/lib/rabbitmq/bin"), Arrays.stream(System.getenv("PATH").split(File.pathSeparator)))
			.map((directory) -> Path.of(directory, program))
			.filter(Files::isExecutable)
			.findFirst()
			.orElse(null);
		Assumptions.assumeTrue(path != null, "RabbitMQ is not installed");
		return path;
	}

	private void serve(Path program, int port, Path log) throws IOException {
		ProcessBuilder builder = new ProcessBuilder(program.toString()).redirectErrorStream(true)
			.redirectOutput(log.toFile());
		builder.environment().putAll(this.environment);
		Process process = builder.start();
		this.processes.add(process);
		Awaitility.await().atMost(Duration.ofMinutes(5)).until(() -> !process.isAlive() || isOpen(port));
		assertThat(process.isAlive()).as("%s runs: %s", program, Files.readString(log)).isTrue();
	}

	private static boolean isOpen(int port) {
		try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
			return true;
		}
		catch (IOException ex) {
			return false;
		}
	}

	int port() {
		return this.port;
	}

	int streamPort() {
		return this.streamPort;
	}

	@Override
	public String[] properties() {
		return new String[] { "spring.rabbitmq.host=127.0.0.1", "spring.rabbitmq.port=" + this.port,
				"spring.amqp.host=127.0.0.1", "spring.amqp.port=" + this.port, "spring.amqp.username=guest",
				"spring.amqp.password=guest", "spring.cloud.stream.default-binder=rabbit" };
	}

	@Override
	public void stop() {
		for (Process process : this.processes) {
			process.descendants().forEach(ProcessHandle::destroyForcibly);
			process.destroyForcibly().onExit().join();
		}
	}

}
