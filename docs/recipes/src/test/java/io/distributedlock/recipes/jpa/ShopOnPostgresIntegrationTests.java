package io.distributedlock.recipes.jpa;

import java.nio.file.Path;
import java.util.List;

import io.distributedlock.recipes.database.DatabaseServer;
import io.distributedlock.recipes.database.PostgresServer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.context.ConfigurableApplicationContext;

/**
 * Runs the application on a PostgreSQL of its own, from Debian's package
 * {@code postgresql}. Without the package the tests are skipped, except in CI.
 */
@Tag("full")
class ShopOnPostgresIntegrationTests extends ShopApplicationIntegrationTests {

	private @Nullable DatabaseServer server;

	@Override
	List<String> startDatabase(Path directory) throws Exception {
		this.server = new PostgresServer(directory);
		return List.of("spring.datasource.url=" + this.server.url());
	}

	@Override
	void stopDatabase() throws Exception {
		if (this.server != null) {
			this.server.stop();
		}
	}

	@Test
	void missingValueIsLoadedOnceByTwoInstances() throws Exception {
		try (ConfigurableApplicationContext other = startInstance()) {
			assertLoadedOnce("pear", other);
		}
	}

	@Test
	void requestsWithAndWithoutAConnectionAllSucceedOnTwoInstances() throws Exception {
		try (ConfigurableApplicationContext other = startInstance()) {
			assertMixedSales("in-transaction", other);
			addProduct();
			assertMixedSales("after-read", other);
		}
	}

}
