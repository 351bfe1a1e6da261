package io.distributedlock.recipes.combinations;

import java.nio.file.Path;

import io.distributedlock.recipes.database.DatabaseServer;
import io.distributedlock.recipes.database.PostgresServer;
import org.junit.jupiter.api.Tag;

/**
 * All combinations on PostgreSQL.
 */
@Tag("full")
class CombinationsOnPostgresIntegrationTests extends CombinationsIntegrationTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new PostgresServer(directory);
	}

}
