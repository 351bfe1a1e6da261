package io.distributedlock.transaction.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

import org.springframework.core.Ordered;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Lets the database end the session of a holder that stalls between its check and its
 * commit, where it has locked the row that its successor needs. A shorter limit of the
 * session stays in force. MySQL and H2 have no limit for idle transactions.
 */
final class StallLimit {

	private static final Log logger = LogFactory.getLog(StallLimit.class);

	private final Database database;

	private final long seconds;

	private volatile boolean resettable = true;

	StallLimit(Database database, long seconds) {
		this.database = database;
		this.seconds = seconds;
	}

	/**
	 * Return what to append to the columns of the check. PostgreSQL sets the limit there,
	 * for this transaction only.
	 */
	String column() {
		String setting = "'idle_in_transaction_session_timeout'";
		return (this.database != Database.POSTGRESQL) ? ""
				: ", case when extract(epoch from cast(current_setting(" + setting + ") as interval)) "
						+ "not between 0.001 and " + this.seconds + " then set_config(" + setting + ", '" + this.seconds
						+ "s', true) end";
	}

	/**
	 * Set the limit of MariaDB, which belongs to the session, until the current
	 * transaction has completed.
	 */
	void begin(Connection connection) throws SQLException {
		if (this.database != Database.MARIADB || !this.resettable) {
			return;
		}
		String setting = "@@session.idle_transaction_timeout";
		execute(connection, "set @distributed_lock_idle = " + setting + ", " + setting + " = if(" + setting
				+ " between 1 and " + this.seconds + ", " + setting + ", " + this.seconds + ")");
		TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

			@Override
			public void afterCompletion(int status) {
				reset(connection, "set " + setting + " = @distributed_lock_idle", status == STATUS_COMMITTED);
			}

			@Override
			public int getOrder() {
				return Ordered.HIGHEST_PRECEDENCE;
			}

		});
	}

	private void reset(Connection connection, String sql, boolean committed) {
		try {
			execute(connection, sql);
		}
		catch (SQLException ex) {
			if (committed && this.resettable) {
				// The JPA provider returns connections to the pool with the commit
				this.resettable = false;
				logger.warn(("The idle_transaction_timeout of a connection stays at %d s, as it could not be reset "
						+ "after a commit. Fences no longer set it, so set it in MariaDB.")
					.formatted(this.seconds), ex);
			}
		}
	}

	private static void execute(Connection connection, String sql) throws SQLException {
		try (Statement statement = connection.createStatement()) {
			statement.execute(sql);
		}
	}

}
