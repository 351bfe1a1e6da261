package io.distributedlock.recipes.fence;

import java.nio.file.Path;

import io.distributedlock.recipes.database.DatabaseServer;
import io.distributedlock.recipes.database.MariaDbServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The contract of the fence on MariaDB.
 */
@Tag("full")
class FenceOnMariaDbIntegrationTests extends FenceIntegrationTests {

	@Override
	DatabaseServer startDatabase(Path directory) throws Exception {
		return new MariaDbServer(directory);
	}

	@Test
	void limitForStallsEndsWithTheTransactionAndNeverLengthensThatOfTheSession() {
		assertLimit("0", "2");
		assertLimit("60", "2");
		assertLimit("1", "1");
	}

	private void assertLimit(String ofSession, String afterCheck) {
		this.jdbc.sql.execute("set session idle_transaction_timeout = %s".formatted(ofSession));
		try {
			this.jdbc.afterCheck = () -> assertThat(limit()).isEqualTo(afterCheck);
			this.jdbc.wallets().deposit(1, 1);
			assertThat(limit()).isEqualTo(ofSession);
		}
		finally {
			this.jdbc.sql.execute("set session idle_transaction_timeout = %s".formatted("0"));
		}
	}

	private String limit() {
		return this.jdbc.sql.queryForObject("select @@session.idle_transaction_timeout", String.class);
	}

}
