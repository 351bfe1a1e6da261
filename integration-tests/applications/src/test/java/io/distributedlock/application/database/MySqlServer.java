package io.distributedlock.application.database;

import java.nio.file.Files;
import java.nio.file.Path;

import org.junit.jupiter.api.Assumptions;

/**
 * MySQL, from a {@code mysqld} on the {@code PATH}.
 */
public final class MySqlServer implements DatabaseServer {

	private final int port;

	private final Process server;

	/**
	 * Start a server, or skip the test if MySQL is not installed.
	 */
	public MySqlServer(Path directory) throws Exception {
		this(directory, false);
	}

	/**
	 * Start a server in the same way.
	 * @param durable whether each commit is flushed to disk
	 */
	public MySqlServer(Path directory, boolean durable) throws Exception {
		// MariaDB installs a link of the same name
		Path program = Programs.find("mysqld")
			.filter((each) -> !Files.exists(each.resolveSibling("mariadbd")))
			.findFirst()
			.orElse(null);
		Assumptions.assumeTrue(program != null, "MySQL is not installed");
		String data = "--datadir=" + directory.resolve("data");
		String user = "--user=" + System.getProperty("user.name");
		// A starting server deletes all temporary tables in its directory, including
		// those of other servers
		String temporary = "--tmpdir=" + Files.createDirectories(directory.resolve("tmp"));
		Programs.run(directory.resolve("install.log"), program.toString(), "--no-defaults", data, user, temporary,
				"--initialize-insecure");
		this.port = DatabaseServer.freePort();
		this.server = Programs.serve(this.port, directory.resolve("server.log"), program.toString(), "--no-defaults",
				data, user, temporary, "--bind-address=127.0.0.1", "--port=" + this.port,
				"--innodb-flush-log-at-trx-commit=" + (durable ? 1 : 0), "--skip-log-bin", "--loose-mysqlx=0",
				"--performance-schema=0", "--socket=" + directory.resolve("socket"));
	}

	@Override
	public String url() {
		return "jdbc:mysql://127.0.0.1:%d/shop?createDatabaseIfNotExist=true&user=root".formatted(this.port);
	}

	@Override
	public void stop() throws InterruptedException {
		this.server.destroyForcibly().waitFor();
	}

}
