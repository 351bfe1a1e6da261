package io.distributedlock.application.database;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

import org.junit.jupiter.api.Assumptions;

/**
 * MariaDB, from Debian's package {@code mariadb-server}.
 */
public final class MariaDbServer implements DatabaseServer {

	private final int port;

	private final Process server;

	/**
	 * Start a server, or skip the test if MariaDB is not installed.
	 */
	public MariaDbServer(Path directory) throws Exception {
		this(directory, false);
	}

	/**
	 * Start a server in the same way.
	 * @param durable whether each commit is flushed to disk
	 */
	public MariaDbServer(Path directory, boolean durable) throws Exception {
		this(directory, System.getProperty("user.name"), "--innodb-flush-log-at-trx-commit=" + (durable ? 1 : 0));
	}

	/**
	 * Start a server under an account that owns the directory.
	 * @param options further options of the server
	 */
	MariaDbServer(Path directory, String account, String... options) throws Exception {
		Path program = Programs.find("mariadbd").findFirst().orElse(null);
		Path installer = Programs.find("mariadb-install-db").findFirst().orElse(null);
		Assumptions.assumeTrue(program != null && installer != null, "MariaDB is not installed");
		String installation = "--basedir=" + program.getParent().getParent();
		String data = "--datadir=" + directory.resolve("data");
		String user = "--user=" + account;
		// A starting server deletes all temporary tables in its directory, including
		// those of other servers
		String temporary = "--tmpdir=" + Files.createDirectories(directory.resolve("tmp"));
		Programs.run(directory.resolve("install.log"), installer.toString(), "--no-defaults", installation, data, user,
				temporary, "--auth-root-authentication-method=normal", "--skip-test-db");
		this.port = DatabaseServer.freePort();
		Stream<String> command = Stream.of(program.toString(), "--no-defaults", installation, data, user, temporary,
				"--bind-address=127.0.0.1", "--port=" + this.port, "--socket=" + directory.resolve("socket"));
		this.server = Programs.serve(this.port, directory.resolve("server.log"),
				Stream.concat(command, Stream.of(options)).toArray(String[]::new));
	}

	@Override
	public String url() {
		return "jdbc:mariadb://127.0.0.1:%d/shop?createDatabaseIfNotExist=true&user=root".formatted(this.port);
	}

	@Override
	public void stop() throws InterruptedException {
		this.server.destroyForcibly().waitFor();
	}

}
