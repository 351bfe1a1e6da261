package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

import org.hibernate.LockMode;
import org.hibernate.dialect.CockroachDialect;
import org.hibernate.dialect.Dialect;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.exception.SQLGrammarException;

/**
 * Knows which entities of a session factory can be read by their id. An entity that only
 * maps the result of a native query has no table.
 */
final class MappedTables {

	private final Map<String, Boolean> readable = new ConcurrentHashMap<>();

	/**
	 * Read entities of one type by their id, unless that is impossible.
	 * @param sample one of these entities
	 */
	void read(SessionImplementor session, TrackedEntity sample, Runnable read) {
		if (session.isTransactionInProgress() || !endsTransactionOnFailure(session)) {
			readIfMapped(session, sample, read);
			return;
		}
		Connection connection = session.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection();
		try {
			if (!connection.getAutoCommit()) {
				readIfMapped(session, sample, read);
				return;
			}
			// PostgreSQL returns a large object only inside a transaction
			connection.setAutoCommit(false);
			try {
				readIfMapped(session, sample, read);
			}
			finally {
				// A callback of the entity may have given the connection back to the pool
				if (!connection.isClosed()) {
					// End the transaction with a rollback, which unlike a commit also
					// succeeds after a failed read
					connection.rollback();
					connection.setAutoCommit(true);
				}
			}
		}
		catch (SQLException ex) {
			throw session.getJdbcServices().getSqlExceptionHelper().convert(ex, "Could not switch auto-commit");
		}
	}

	private void readIfMapped(SessionImplementor session, TrackedEntity sample, Runnable read) {
		String type = sample.type().getEntityName();
		Boolean known = this.readable.get(type);
		if (known == null && endsTransactionOnFailure(session)) {
			known = probe(session, sample);
			this.readable.put(type, known);
		}
		if (known == null) {
			this.readable.put(type, succeeds(read));
		}
		else if (known) {
			read.run();
		}
	}

	private static boolean endsTransactionOnFailure(SessionImplementor session) {
		Dialect dialect = session.getJdbcServices().getDialect();
		// Under JTA, the read is not probed, because JTA allows no savepoint
		return (dialect instanceof PostgreSQLDialect || dialect instanceof CockroachDialect)
				&& !session.getTransactionCoordinator().getTransactionCoordinatorBuilder().isJta();
	}

	/**
	 * Return whether an entity can be read by its id. The read runs behind a savepoint
	 * and in a second session, so that a failure does not end the application's
	 * transaction.
	 */
	private static boolean probe(SessionImplementor session, TrackedEntity sample) {
		Connection connection = session.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection();
		try (StoredRows rows = new StoredRows(session)) {
			Savepoint savepoint = connection.getAutoCommit() ? null : connection.setSavepoint();
			boolean found = succeeds(() -> rows.read(sample.type(), sample.entry().getId(), LockMode.NONE));
			if (savepoint != null) {
				connection.rollback(savepoint);
				connection.releaseSavepoint(savepoint);
			}
			return found;
		}
		catch (SQLException ex) {
			throw session.getJdbcServices().getSqlExceptionHelper().convert(ex, "Could not use a savepoint");
		}
	}

	private static boolean succeeds(Runnable read) {
		try {
			read.run();
			return true;
		}
		catch (SQLGrammarException ex) {
			return false;
		}
	}

}
