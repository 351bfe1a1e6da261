package io.distributedlock.recipes.database;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import org.awaitility.Awaitility;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Finds and runs the programs of MariaDB and MySQL.
 */
final class Programs {

	private Programs() {
	}

	static Stream<Path> find(String program) {
		return Stream
			.concat(Arrays.stream(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator)),
					Stream.of("/usr/sbin"))
			.map((path) -> Path.of(path, program))
			.filter(Files::isExecutable);
	}

	/**
	 * Run a program to its end.
	 */
	static void run(Path log, String... command) throws Exception {
		Process process = start(log, command);
		try {
			assertThat(process.waitFor(120, TimeUnit.SECONDS)).isTrue();
			assertThat(process.exitValue()).as(Files.readString(log)).isZero();
		}
		finally {
			process.destroyForcibly();
		}
	}

	/**
	 * Start a server, and wait until it listens.
	 */
	static Process serve(int port, Path log, String... command) throws IOException {
		Process server = start(log, command);
		try {
			Awaitility.await()
				.atMost(Duration.ofSeconds(60))
				.ignoreExceptionsInstanceOf(IOException.class)
				.untilAsserted(() -> new Socket(InetAddress.getLoopbackAddress(), port).close());
			return server;
		}
		catch (RuntimeException ex) {
			server.destroyForcibly();
			throw ex;
		}
	}

	private static Process start(Path log, String... command) throws IOException {
		return new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
	}

}
