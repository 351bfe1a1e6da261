package io.distributedlock.application.database;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import org.junit.jupiter.api.Assumptions;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.awaitility.Awaitility.await;

/**
 * Two writable nodes of MariaDB, with Debian's packages {@code galera-4} and
 * {@code rsync}.
 */
public final class GaleraCluster {

	private static final Path PROVIDER = Path.of("/usr/lib/galera/libgalera_smm.so");

	/**
	 * The daemon of rsync gives up the rights of root, and could then not fill the
	 * directory of the second node.
	 */
	private static final String ACCOUNT = System.getProperty("user.name").replaceFirst("^root$", "nobody");

	private final List<MariaDbServer> nodes = new ArrayList<>();

	/**
	 * Start a cluster, or skip the test if Galera is not installed.
	 */
	public GaleraCluster(Path directory) throws Exception {
		Assumptions.assumeTrue(Files.exists(PROVIDER) && Programs.find("rsync").findAny().isPresent(),
				"Galera or rsync is not installed");
		Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx--x--x"));
		String first = freeAddress();
		try {
			start(directory.resolve("first"), first, "");
			start(directory.resolve("second"), freeAddress(), first);
		}
		catch (Exception | AssertionError ex) {
			stop();
			throw ex;
		}
	}

	private static String freeAddress() throws Exception {
		return "127.0.0.1:" + DatabaseServer.freePort();
	}

	private void start(Path directory, String address, String peer) throws Exception {
		Files.createDirectories(directory.resolve("tmp"));
		Programs.run(directory.resolve("chown.log"), "chown", "-R", ACCOUNT, directory.toString());
		MariaDbServer node = new MariaDbServer(directory, ACCOUNT, "--innodb-flush-log-at-trx-commit=0",
				"--binlog-format=row", "--innodb-autoinc-lock-mode=2", "--wsrep-on=ON", "--wsrep-provider=" + PROVIDER,
				"--wsrep-sst-receive-address=" + freeAddress(), "--wsrep-node-name=" + directory.getFileName(),
				"--wsrep-node-address=" + address, "--wsrep-cluster-address=gcomm://" + peer,
				"--wsrep-provider-options=gcache.size=32M;gmcast.listen_addr=tcp://%s;ist.recv_addr=%s;ist.recv_bind=127.0.0.1"
					.formatted(address, freeAddress()));
		this.nodes.add(node);
		JdbcTemplate sql = new JdbcTemplate(new DriverManagerDataSource(node.url().replaceFirst("shop\\?.*&", "?")));
		await().atMost(Duration.ofMinutes(2))
			.ignoreExceptions()
			.until(() -> sql.queryForMap("show status like 'wsrep_local_state_comment'").containsValue("Synced"));
	}

	/**
	 * Return the JDBC URL of node 0 or 1.
	 */
	public String url(int node) {
		return this.nodes.get(node).url();
	}

	public void stop() throws InterruptedException {
		for (MariaDbServer node : this.nodes) {
			node.stop();
		}
	}

}
