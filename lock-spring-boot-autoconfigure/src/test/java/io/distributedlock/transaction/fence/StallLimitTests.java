package io.distributedlock.transaction.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;

import io.distributedlock.testsupport.PersianLocale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.endsWith;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link StallLimit}.
 */
class StallLimitTests {

	@Test
	@ExtendWith(PersianLocale.class)
	void statementsHaveAsciiDigitsInEveryLocale() throws SQLException {
		Connection connection = mock(Connection.class);
		Statement statement = mock(Statement.class);
		given(connection.createStatement()).willReturn(statement);
		TransactionSynchronizationManager.initSynchronization();
		try {
			new StallLimit(Database.MARIADB, 25).begin(connection);
		}
		finally {
			TransactionSynchronizationManager.clearSynchronization();
		}
		then(statement).should().execute(endsWith("between 1 and 25, @@session.idle_transaction_timeout, 25)"));
		assertThat(new StallLimit(Database.POSTGRESQL, 25).column()).contains("and 25 then", "'25s'");
	}

}
