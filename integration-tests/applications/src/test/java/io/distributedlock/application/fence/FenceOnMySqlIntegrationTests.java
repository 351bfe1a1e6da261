package io.distributedlock.application.fence;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MySqlServer;
import org.junit.jupiter.api.Tag;

/**
 * The contract of the fence on MySQL.
 */
@Tag("full")
@Tag("boot-neutral")
class FenceOnMySqlIntegrationTests extends AbstractFenceOnServerTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MySqlServer(directory);
	}

	@Override
	String settings() {
		return "show session variables like '%timeout'";
	}

	@Override
	String waitingStatements() {
		return "select count from information_schema.innodb_metrics where name = 'lock_row_lock_current_waits'";
	}

	@Override
	boolean endsStalledSessions() {
		return false;
	}

}
