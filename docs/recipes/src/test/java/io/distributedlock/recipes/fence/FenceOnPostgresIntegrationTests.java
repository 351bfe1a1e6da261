package io.distributedlock.recipes.fence;

import java.nio.file.Path;

import io.distributedlock.recipes.database.DatabaseServer;
import io.distributedlock.recipes.database.PostgresServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The contract of the fence on PostgreSQL.
 */
@Tag("full")
class FenceOnPostgresIntegrationTests extends FenceIntegrationTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new PostgresServer(directory);
	}

	@Test
	void limitForStallsEndsWithTheTransactionAndNeverLengthensThatOfTheSession() {
		assertLimit("0", "2s");
		assertLimit("1min", "2s");
		assertLimit("1900ms", "1900ms");
	}

	private void assertLimit(String ofSession, String afterCheck) {
		this.jdbc.sql.execute("set idle_in_transaction_session_timeout = '%s'".formatted(ofSession));
		try {
			this.jdbc.afterCheck = () -> assertThat(limit()).isEqualTo(afterCheck);
			this.jdbc.wallets().deposit(1, 1);
			assertThat(limit()).isEqualTo(ofSession);
		}
		finally {
			this.jdbc.sql.execute("set idle_in_transaction_session_timeout = '%s'".formatted("0"));
		}
	}

	private String limit() {
		return this.jdbc.sql.queryForObject("show idle_in_transaction_session_timeout", String.class);
	}

}
