package io.distributedlock.recipes.combinations;

import java.nio.file.Path;

import io.distributedlock.recipes.database.DatabaseServer;
import io.distributedlock.recipes.database.MariaDbServer;
import org.junit.jupiter.api.Tag;

/**
 * All combinations on MariaDB.
 */
@Tag("full")
class CombinationsOnMariaDbIntegrationTests extends CombinationsIntegrationTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MariaDbServer(directory);
	}

}
