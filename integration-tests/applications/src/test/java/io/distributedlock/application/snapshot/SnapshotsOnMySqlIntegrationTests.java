package io.distributedlock.application.snapshot;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MySqlServer;
import org.junit.jupiter.api.Tag;

/**
 * Runs the tests of snapshots on MySQL.
 */
@Tag("full")
@Tag("boot-neutral")
class SnapshotsOnMySqlIntegrationTests extends AbstractSnapshotTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MySqlServer(directory);
	}

	@Override
	String driver() {
		return "com.mysql";
	}

}
