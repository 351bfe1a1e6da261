package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import org.jspecify.annotations.Nullable;
import redis.embedded.core.ExecutableProvider;

import org.springframework.util.FileSystemUtils;

/**
 * A Redis server without persistence on a free port of the loopback interface, for the
 * time of a run, and the driver's connection to it.
 */
public final class RedisServer implements AutoCloseable {

	private static final String HOST = "127.0.0.1";

	private static final long START_TIMEOUT = Duration.ofSeconds(10).toNanos();

	/**
	 * A node of a Cluster also listens this far above its port.
	 */
	private static final int BUS_OFFSET = 10_000;

	private final Path directory;

	private final List<String> command;

	private final Duration roundTrip;

	private final boolean inCluster;

	private final @Nullable DistantPort distant;

	private final int port;

	private volatile Process process;

	private final Thread shutdownHook = new Thread(this::stop);

	private final RedisClient client;

	private final StatefulRedisConnection<String, String> connection;

	/**
	 * Start a server.
	 * @param configuration the lines of its configuration file
	 */
	private RedisServer(ServerSettings settings, boolean inCluster, String... configuration)
			throws IOException, InterruptedException {
		this.directory = Files.createTempDirectory("benchmarks-redis-");
		Path executable = (settings.executable() != null) ? settings.executable()
				: ExecutableProvider.newJarResourceProvider(this.directory.toFile()).get().toPath();
		this.port = freePort();
		this.inCluster = inCluster;
		this.roundTrip = settings.roundTrip();
		this.distant = settings.roundTrip().isZero() ? null : new DistantPort(this.port, settings.roundTrip());
		Path file = Files.write(this.directory.resolve("redis.conf"), List.of(configuration));
		this.command = new ArrayList<>(List.of(executable.toString(), file.toString(), "--bind", HOST, "--port",
				Integer.toString(this.port), "--dir", this.directory.toString()));
		this.command
			.addAll(Stream.of(configuration).anyMatch((line) -> line.startsWith("sentinel ")) ? List.of("--sentinel")
					: List.of("--save", "", "--appendonly", "no", "--repl-diskless-sync-delay", "0",
							"--cluster-enabled", inCluster ? "yes" : "no", "--cluster-announce-port",
							Integer.toString(port())));
		this.process = launch(this.command, this.directory);
		Runtime.getRuntime().addShutdownHook(this.shutdownHook);
		this.client = RedisClient.create(RedisURI.create(HOST, this.port));
		try {
			this.connection = connect();
		}
		catch (RuntimeException ex) {
			close();
			throw ex;
		}
	}

	/**
	 * Start a server.
	 * @param settings which server, and how far away
	 * @return the running server, to be closed by the caller
	 * @throws IOException if it cannot be started
	 * @throws InterruptedException if interrupted
	 */
	public static RedisServer start(ServerSettings settings) throws IOException, InterruptedException {
		return new RedisServer(settings, false);
	}

	static RedisServer startConfigured(ServerSettings settings, String... configuration)
			throws IOException, InterruptedException {
		return new RedisServer(settings, false, configuration);
	}

	static RedisServer startForCluster(ServerSettings settings, String... configuration)
			throws IOException, InterruptedException {
		return new RedisServer(settings, true, configuration);
	}

	private static int freePort() throws IOException {
		try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
			return (socket.getLocalPort() + BUS_OFFSET <= 0xffff) ? socket.getLocalPort() : freePort();
		}
	}

	private static Process launch(List<String> command, Path directory) throws IOException {
		return new ProcessBuilder(command).redirectErrorStream(true)
			.redirectOutput(directory.resolve("redis.log").toFile())
			.start();
	}

	private StatefulRedisConnection<String, String> connect() throws InterruptedException, IOException {
		long start = System.nanoTime();
		while (true) {
			try {
				return this.client.connect();
			}
			catch (RedisConnectionException ex) {
				if (!this.process.isAlive() || System.nanoTime() - start > START_TIMEOUT) {
					throw new IllegalStateException(
							"Redis does not start: %s".formatted(Files.readString(this.directory.resolve("redis.log"))),
							ex);
				}
			}
			TimeUnit.MILLISECONDS.sleep(10);
		}
	}

	private RedisCommands<String, String> commands() {
		return this.connection.sync();
	}

	/**
	 * Run a command.
	 * @return the reply as a text
	 */
	String call(String name, Object... arguments) {
		CommandArgs<String, String> texts = new CommandArgs<>(StringCodec.UTF8);
		Stream.of(arguments).map(String::valueOf).forEach(texts::add);
		return commands().dispatch(CommandType.valueOf(name), new NestedMultiOutput<>(StringCodec.UTF8), texts)
			.stream()
			.map(String::valueOf)
			.collect(Collectors.joining(" "));
	}

	/**
	 * Return where the server itself listens.
	 */
	int ownPort() {
		return this.port;
	}

	/**
	 * Return where contestants reach it.
	 * @return the port
	 */
	public int port() {
		return (this.distant != null) ? this.distant.port() : this.port;
	}

	/**
	 * Return whether this is a primary of a Cluster.
	 * @return whether it is
	 */
	public boolean isInCluster() {
		return this.inCluster;
	}

	/**
	 * Return the time added to each round trip of a contestant.
	 * @return zero for plain loopback
	 */
	public Duration roundTrip() {
		return this.roundTrip;
	}

	/**
	 * Switch the delay of replies off, or on again.
	 * @param delayed whether replies take the round trip
	 */
	public void setDelayed(boolean delayed) {
		if (this.distant != null) {
			this.distant.setRoundTrip(delayed ? this.roundTrip : Duration.ZERO);
		}
	}

	void join(RedisServer member, int[] slots) {
		commands().clusterAddSlots(slots);
		commands().clusterMeet(HOST, member.port);
	}

	boolean knowsAllSlots() {
		return commands().clusterInfo().contains("cluster_state:ok");
	}

	/**
	 * Return the version of the server.
	 * @return the version
	 */
	public String version() {
		return commands().info("server")
			.lines()
			.filter((line) -> line.matches("(redis|valkey)_version:.*"))
			.reduce((first, last) -> last)
			.map((line) -> line.replace("_version:", " "))
			.orElse("unknown");
	}

	/**
	 * Delete all keys.
	 */
	public void deleteKeys() {
		commands().flushall();
	}

	/**
	 * Return what was executed so far.
	 * @return the statistics
	 */
	public CommandStats commandStats() {
		return CommandStats.parse(commands().info("commandstats"));
	}

	/**
	 * Return the CPU time that the server has used so far.
	 * @return the time in microseconds, in user and in system mode
	 */
	public double cpuMicros() {
		return commands().info("cpu")
			.lines()
			.filter((line) -> line.matches("used_cpu_(sys|user):.*"))
			.mapToDouble((line) -> 1e6 * Double.parseDouble(line.substring(line.indexOf(':') + 1)))
			.sum();
	}

	/**
	 * Watch commands to learn which of them come from clients and which from scripts.
	 * @return the monitor, to be stopped by the caller
	 * @throws IOException if that failed
	 */
	public CommandMonitor monitor() throws IOException {
		return new CommandMonitor(this.port);
	}

	/**
	 * Write a mark that a {@link CommandMonitor} sees after all that was executed before.
	 * @param mark the mark
	 */
	void mark(String mark) {
		commands().echo(mark);
	}

	/**
	 * Return the number of keys.
	 * @return the number of keys
	 */
	public long keys() {
		return commands().dbsize();
	}

	/**
	 * Return the number of connections, without that of the driver.
	 * @return the number of connections
	 */
	public long connections() {
		return commands().clientList().lines().count() - 1;
	}

	/**
	 * Return the number of channels and patterns somebody has subscribed to.
	 * @return the number of subscriptions
	 */
	public long channels() {
		return commands().pubsubChannels().size() + commands().pubsubNumpat();
	}

	/**
	 * Stop the process without ending it.
	 */
	void hang() throws IOException, InterruptedException {
		signal("STOP");
	}

	/**
	 * End the process at once.
	 */
	void kill() {
		this.process.destroyForcibly().onExit().join();
	}

	/**
	 * Let the process go on, or start a new one without data if it has ended, and wait
	 * until it replies.
	 */
	void heal() throws IOException, InterruptedException {
		if (this.process.isAlive()) {
			signal("CONT");
		}
		else {
			this.process = launch(this.command, this.directory);
			connect().close();
		}
		commands().ping();
	}

	private void signal(String name) throws IOException, InterruptedException {
		int exit = new ProcessBuilder("kill", "-" + name, Long.toString(this.process.pid())).start().waitFor();
		if (exit != 0) {
			throw new IllegalStateException("Cannot send SIG%s to Redis".formatted(name));
		}
	}

	@Override
	public void close() {
		this.client.shutdown();
		Runtime.getRuntime().removeShutdownHook(this.shutdownHook);
		stop();
	}

	private void stop() {
		this.process.destroyForcibly().onExit().join();
		try {
			if (this.distant != null) {
				this.distant.close();
			}
			FileSystemUtils.deleteRecursively(this.directory);
		}
		catch (IOException ex) {
			System.err.println("Files of Redis are left behind: " + ex);
		}
	}

}
