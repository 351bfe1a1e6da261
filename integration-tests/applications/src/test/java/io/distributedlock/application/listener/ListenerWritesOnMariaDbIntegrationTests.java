package io.distributedlock.application.listener;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import org.junit.jupiter.api.Tag;

/**
 * Runs the tests of locked code in listeners on MariaDB.
 */
@Tag("full")
@Tag("boot-neutral")
class ListenerWritesOnMariaDbIntegrationTests extends AbstractListenerWritesOnServerTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MariaDbServer(directory);
	}

}
