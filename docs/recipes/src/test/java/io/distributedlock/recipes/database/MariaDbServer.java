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
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Assumptions;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * MariaDB, from Debian's package {@code mariadb-server}.
 */
public final class MariaDbServer implements DatabaseServer {

	private final int port = DatabaseServer.freePort();

	private final Path directory;

	private final Process server;

	/**
	 * Start a server, or skip the test if MariaDB is not installed.
	 */
	public MariaDbServer(Path directory) throws Exception {
		this.directory = directory;
		Path program = find("mariadbd");
		Path installer = find("mariadb-install-db");
		Assumptions.assumeTrue(program != null && installer != null, "MariaDB is not installed");
		String installation = "--basedir=" + program.getParent().getParent();
		String data = "--datadir=" + directory.resolve("data");
		String user = "--user=" + System.getProperty("user.name");
		Process installing = start("install.log", installer.toString(), "--no-defaults", installation, data, user,
				"--auth-root-authentication-method=normal", "--skip-test-db");
		assertThat(installing.waitFor(60, TimeUnit.SECONDS)).isTrue();
		assertThat(installing.exitValue()).isZero();
		this.server = start("server.log", program.toString(), "--no-defaults", installation, data, user,
				"--bind-address=127.0.0.1", "--port=" + this.port, "--innodb-flush-log-at-trx-commit=0",
				"--socket=" + directory.resolve("socket"));
		try {
			Awaitility.await()
				.atMost(Duration.ofSeconds(30))
				.ignoreExceptionsInstanceOf(IOException.class)
				.untilAsserted(() -> new Socket(InetAddress.getLoopbackAddress(), this.port).close());
		}
		catch (RuntimeException ex) {
			this.server.destroyForcibly();
			throw ex;
		}
	}

	@Override
	public String url() {
		return "jdbc:mariadb://127.0.0.1:%d/shop?createDatabaseIfNotExist=true&user=root".formatted(this.port);
	}

	private static @Nullable Path find(String program) {
		return Stream
			.concat(Arrays.stream(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator)),
					Stream.of("/usr/sbin"))
			.map((path) -> Path.of(path, program))
			.filter(Files::isExecutable)
			.findFirst()
			.orElse(null);
	}

	private Process start(String log, String... command) throws IOException {
		return new ProcessBuilder(command).redirectErrorStream(true)
			.redirectOutput(this.directory.resolve(log).toFile())
			.start();
	}

	@Override
	public void stop() throws InterruptedException {
		this.server.destroyForcibly().waitFor();
	}

}
