package io.distributedlock.sample.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import redis.embedded.core.ExecutableProvider;
import redis.embedded.model.OS;

import org.springframework.util.Assert;
import org.springframework.util.FileSystemUtils;

/**
 * A real Redis server, started from an executable in the embedded-redis library. All its
 * files are in a temporary directory of its own.
 * <p>
 * The library's own {@code RedisServer} stops in a JVM shutdown hook, while the
 * application still releases its locks. For the same reason the server runs as a daemon:
 * Ctrl-C in a terminal reaches all processes in the foreground, and must reach the
 * application only.
 * <p>
 * The server is stopped by its process, never by a command to its port. It may have ended
 * long ago, and the port may now belong to a server with a user's data.
 */
final class EmbeddedRedis {

	private static final Log logger = LogFactory.getLog(EmbeddedRedis.class);

	private static final long START_TIMEOUT = Duration.ofSeconds(10).toNanos();

	private static final long STOP_TIMEOUT = Duration.ofSeconds(2).toNanos();

	private static final long POLL_INTERVAL = Duration.ofMillis(10).toNanos();

	private static final boolean CAN_BE_DAEMON = OS.detectOS() != OS.WINDOWS;

	private static final String LOG_FILE = "redis.log";

	private static final String PID_FILE = "redis.pid";

	private final RedisPort port;

	private final Path directory;

	private final Path executable;

	private final List<String> options;

	private @Nullable ProcessHandle server;

	private EmbeddedRedis(RedisPort port, List<String> options) throws IOException {
		this.port = port;
		this.options = options;
		this.directory = Files.createTempDirectory("sample-app-redis-").toRealPath();
		this.executable = ExecutableProvider.newJarResourceProvider(this.directory.toFile()).get().toPath();
	}

	/**
	 * Start a server and wait until it answers.
	 * @param port the port to listen on
	 * @param options further options
	 * @return the server, or null if another Redis has taken the port first
	 * @throws UnusableRedisException if there is no Redis on that port now
	 */
	static @Nullable EmbeddedRedis start(RedisPort port, String... options) {
		try {
			EmbeddedRedis redis = new EmbeddedRedis(port, List.of(options));
			return redis.launch() ? redis : null;
		}
		catch (IOException ex) {
			throw UnusableRedisException.cannotStart(port, ex.toString(), ex);
		}
	}

	/**
	 * Launch the server. If another Redis answers on the port instead, remove all traces
	 * of this one.
	 * @return whether this server answers
	 */
	private boolean launch() throws IOException {
		try {
			Process process = new ProcessBuilder(command()).directory(this.directory.toFile())
				.redirectErrorStream(true)
				.redirectOutput(this.directory.resolve("output.log").toFile())
				.start();
			awaitAnswer(process);
			if (this.port.isRedisIn(this.directory.toString())) {
				this.server = CAN_BE_DAEMON ? findDaemon() : process.toHandle();
			}
		}
		finally {
			if (this.server == null) {
				abortLaunch();
			}
		}
		return this.server != null;
	}

	/**
	 * Return the process of the daemon. Unlike the ID in the file, a handle never comes
	 * to stand for a later process.
	 */
	private ProcessHandle findDaemon() throws IOException {
		long pid = Long.parseLong(Files.readString(this.directory.resolve(PID_FILE)).strip());
		return ProcessHandle.of(pid).orElseThrow(() -> UnusableRedisException.cannotStart(this.port, readLog(), null));
	}

	/**
	 * Kill a server that is still starting. A daemon is not a child process, and may not
	 * have written its ID, but no other process has its new executable.
	 */
	private void abortLaunch() {
		String path = this.executable.toString();
		ProcessHandle.allProcesses()
			.filter((process) -> process.info().command().filter(path::equals).isPresent())
			.forEach(ProcessHandle::destroyForcibly);
		deleteFiles();
	}

	private List<String> command() {
		List<String> command = new ArrayList<>(List.of(this.executable.toString()));
		command.addAll(List.of("--bind", RedisPort.HOST, "--port", Integer.toString(this.port.number())));
		command.addAll(List.of("--save", "", "--appendonly", "no"));
		command.addAll(List.of("--dir", this.directory.toString(), "--logfile", LOG_FILE));
		command.addAll(this.options);
		if (CAN_BE_DAEMON) {
			command.addAll(List.of("--daemonize", "yes", "--pidfile", this.directory.resolve(PID_FILE).toString()));
		}
		return command;
	}

	/**
	 * Wait until any Redis answers on the port. Another server may have been faster.
	 */
	private void awaitAnswer(Process process) {
		long start = System.nanoTime();
		while (!isLaunched(process) || !this.port.hasRedis()) {
			if (System.nanoTime() - start > START_TIMEOUT) {
				throw UnusableRedisException.cannotStart(this.port, readLog(), null);
			}
			LockSupport.parkNanos(POLL_INTERVAL);
		}
	}

	/**
	 * Return whether the server is starting. The launched process ends as soon as the
	 * daemon runs.
	 */
	private boolean isLaunched(Process process) {
		if (process.isAlive()) {
			return !CAN_BE_DAEMON;
		}
		if (process.exitValue() != 0 && (CAN_BE_DAEMON || !this.port.hasRedis())) {
			throw UnusableRedisException.cannotStart(this.port, readLog(), null);
		}
		return true;
	}

	private String readLog() {
		StringBuilder text = new StringBuilder();
		for (String file : List.of("output.log", LOG_FILE)) {
			try {
				text.append(Files.readString(this.directory.resolve(file)));
			}
			catch (IOException ex) {
				// Not written yet
			}
		}
		return text.isEmpty() ? "it does not answer." : text.toString();
	}

	long pid() {
		return server().pid();
	}

	private ProcessHandle server() {
		Assert.state(this.server != null, "The server has not been launched");
		return this.server;
	}

	/**
	 * Stop the server if it still runs, wait until it has ended, and delete its files.
	 */
	void stop() {
		if (server().isAlive()) {
			endProcess();
			logger.info("Stopped the embedded Redis on %s".formatted(this.port));
		}
		if (this.port.isRedisIn(this.directory.toString())) {
			logger.info("Keeping %s, because the Redis on %s still uses it".formatted(this.directory, this.port));
		}
		else {
			deleteFiles();
		}
	}

	private void endProcess() {
		server().destroy();
		if (!awaitEnd()) {
			logger.warn("The embedded Redis on %s does not stop, killing it".formatted(this.port));
			server().destroyForcibly();
			awaitEnd();
		}
	}

	private boolean awaitEnd() {
		long start = System.nanoTime();
		while (isRunning() && System.nanoTime() - start < STOP_TIMEOUT) {
			LockSupport.parkNanos(POLL_INTERVAL);
		}
		return !isRunning();
	}

	/**
	 * Return whether the server runs. In a container, nobody may reap an ended daemon. It
	 * then still counts as alive, but has no command.
	 */
	private boolean isRunning() {
		return server().isAlive() && server().info().command().isPresent();
	}

	private void deleteFiles() {
		try {
			FileSystemUtils.deleteRecursively(this.directory);
		}
		catch (IOException ex) {
			logger.warn("Files of the embedded Redis are left behind: %s".formatted(ex));
		}
	}

}
