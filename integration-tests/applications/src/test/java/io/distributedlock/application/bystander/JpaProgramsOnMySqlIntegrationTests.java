package io.distributedlock.application.bystander;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MySqlServer;
import org.junit.jupiter.api.Tag;

/**
 * Runs the programs on MySQL, whose default is {@code REPEATABLE READ}.
 */
@Tag("full")
@Tag("secondary")
@Tag("boot-neutral")
class JpaProgramsOnMySqlIntegrationTests extends JpaProgramsIntegrationTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MySqlServer(directory);
	}

}
