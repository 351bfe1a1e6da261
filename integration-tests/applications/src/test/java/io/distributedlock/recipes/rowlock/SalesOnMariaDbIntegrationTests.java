package io.distributedlock.recipes.rowlock;

import java.nio.file.Path;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/**
 * Sells without Redis on MariaDB.
 */
class SalesOnMariaDbIntegrationTests extends AbstractSalesTests {

	private static DatabaseServer server;

	@BeforeAll
	static void startDatabase(@TempDir Path directory) throws Exception {
		server = new MariaDbServer(directory);
	}

	@DynamicPropertySource
	static void connect(DynamicPropertyRegistry properties) {
		properties.add("spring.datasource.url", server::url);
	}

	@AfterAll
	static void stopDatabase() throws Exception {
		if (server != null) {
			server.stop();
		}
	}

}
