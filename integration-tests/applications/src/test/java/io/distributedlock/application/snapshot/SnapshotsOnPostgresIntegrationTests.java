package io.distributedlock.application.snapshot;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.PostgresServer;
import org.junit.jupiter.api.Tag;

/**
 * Runs the tests of snapshots on PostgreSQL.
 */
@Tag("full")
@Tag("boot-neutral")
class SnapshotsOnPostgresIntegrationTests extends AbstractSnapshotTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new PostgresServer(directory);
	}

	@Override
	String driver() {
		return "org.postgresql";
	}

}
