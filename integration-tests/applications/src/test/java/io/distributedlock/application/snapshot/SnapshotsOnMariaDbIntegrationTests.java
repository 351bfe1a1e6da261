package io.distributedlock.application.snapshot;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import org.junit.jupiter.api.Tag;

/**
 * Runs the tests of snapshots on MariaDB.
 */
@Tag("full")
@Tag("boot-neutral")
class SnapshotsOnMariaDbIntegrationTests extends AbstractSnapshotTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MariaDbServer(directory);
	}

	@Override
	String driver() {
		return "org.mariadb";
	}

}
