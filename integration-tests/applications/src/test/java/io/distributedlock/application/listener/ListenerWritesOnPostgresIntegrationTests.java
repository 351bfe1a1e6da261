package io.distributedlock.application.listener;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.PostgresServer;
import org.junit.jupiter.api.Tag;

/**
 * Runs the tests of locked code in listeners on PostgreSQL.
 */
@Tag("full")
@Tag("boot-neutral")
class ListenerWritesOnPostgresIntegrationTests extends AbstractListenerWritesOnServerTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new PostgresServer(directory);
	}

}
