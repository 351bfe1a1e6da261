package io.distributedlock.application.database;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

import org.junit.jupiter.api.Assumptions;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * PostgreSQL, from Debian's package {@code postgresql}.
 */
public final class PostgresServer implements DatabaseServer {

	private static final Path VERSIONS = Path.of("/usr/lib/postgresql");

	private static final boolean ROOT = "root".equals(System.getProperty("user.name"));

	private final int port;

	private final Path programs;

	private final Path directory;

	/**
	 * Start a server. If PostgreSQL is not installed, the test is skipped, except in CI.
	 */
	public PostgresServer(Path directory) throws Exception {
		this(directory, false);
	}

	/**
	 * Start a server in the same way.
	 * @param durable whether each commit is flushed to disk
	 */
	public PostgresServer(Path directory, boolean durable) throws Exception {
		this.programs = findPrograms();
		Assumptions.assumeTrue(this.programs != null || Boolean.parseBoolean(System.getenv("CI")),
				"PostgreSQL is not installed");
		assertThat(this.programs).as("PostgreSQL in %s", VERSIONS).isNotNull();
		this.directory = directory;
		if (ROOT) {
			Files.setOwner(directory,
					directory.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("postgres"));
		}
		run("initdb", "--username=shop", "--auth=trust", "--no-sync", "--no-locale", "--encoding=UTF8");
		this.port = DatabaseServer.freePort();
		run("pg_ctl", "start", "--wait", "-o", "-h 127.0.0.1 -p %d -k '' -c fsync=%s".formatted(this.port, durable));
	}

	@Override
	public String url() {
		return "jdbc:postgresql://127.0.0.1:%d/postgres?user=shop".formatted(this.port);
	}

	@Override
	public void stop() throws Exception {
		run("pg_ctl", "stop", "--wait", "--mode=immediate");
	}

	private static Path findPrograms() throws IOException {
		if (!Files.isDirectory(VERSIONS)) {
			return null;
		}
		try (Stream<Path> versions = Files.list(VERSIONS)) {
			return versions.map((version) -> version.resolve("bin"))
				.filter((bin) -> Files.isExecutable(bin.resolve("initdb")))
				.max(Comparator.naturalOrder())
				.orElse(null);
		}
	}

	private void run(String program, String... arguments) throws Exception {
		// PostgreSQL does not run as root
		List<String> command = new ArrayList<>(
				ROOT ? List.of("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups") : List.of());
		command.addAll(List.of(this.programs.resolve(program).toString(), "--pgdata=data"));
		command.addAll(List.of(arguments));
		Programs.run(Files.createTempFile(this.directory, program, ".log"), command.toArray(String[]::new));
	}

}
