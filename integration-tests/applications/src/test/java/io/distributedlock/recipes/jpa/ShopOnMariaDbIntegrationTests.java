package io.distributedlock.recipes.jpa;

import java.nio.file.Path;
import java.util.List;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;

/**
 * Runs the application on MariaDB, with {@code READ COMMITTED} in place of its snapshots.
 * The tests are skipped if it is not installed (on Debian: package
 * {@code mariadb-server}).
 */
@Tag("full")
@Tag("secondary")
@Tag("boot-neutral")
class ShopOnMariaDbIntegrationTests extends ShopApplicationIntegrationTests {

	private @Nullable DatabaseServer server;

	@Override
	List<String> startDatabase(Path directory) throws Exception {
		this.server = new MariaDbServer(directory);
		return List.of("spring.datasource.url=" + this.server.url(),
				"spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED");
	}

	@Override
	void stopDatabase() throws Exception {
		if (this.server != null) {
			this.server.stop();
		}
	}

}
