package io.distributedlock.transaction.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLNonTransientConnectionException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.sql.Savepoint;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.hibernate.LockMode;
import org.hibernate.dialect.CockroachDialect;
import org.hibernate.dialect.Dialect;
import org.hibernate.dialect.MySQLDialect;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.exception.SQLGrammarException;

/**
 * Knows which entities of a session factory can be read by their id. An entity that only
 * maps the result of a native query has no table. Others can be read only inside a
 * transaction, because each transaction sets the schema, role or variables of its tenant.
 * So the answers inside and outside a transaction are kept apart.
 */
final class MappedTables {

	private static final Log logger = LogFactory.getLog(MappedTables.class);

	/**
	 * The SQL states that no setting of a transaction prevents: a broken connection, a
	 * transaction that has failed, a deadlock, a lack of resources, a timeout or
	 * cancellation, and a fault or stop of the server.
	 */
	private static final Pattern INCIDENTS = Pattern.compile("(08|25|40|53|57|58|70|HY|XX).*|55P03");

	private final Map<String, Boolean> readableInside = new ConcurrentHashMap<>();

	private final Map<String, Boolean> readableOutside = new ConcurrentHashMap<>();

	/**
	 * Read entities of one type by their id, unless that is impossible.
	 * @param sample one of these entities
	 */
	void read(SessionImplementor session, TrackedEntity sample, Runnable read) {
		if (session.isTransactionInProgress()) {
			readInside(session, sample, read);
		}
		else {
			readOutside(session, sample.type().getEntityName(), read);
		}
	}

	private void readInside(SessionImplementor session, TrackedEntity sample, Runnable read) {
		String type = sample.type().getEntityName();
		Boolean known = this.readableInside.get(type);
		if (known == null && endsTransactionOnFailure(session)) {
			known = probe(session, sample);
			this.readableInside.put(type, known);
		}
		if (known == null) {
			this.readableInside.put(type, succeeds(read));
		}
		else if (known) {
			read.run();
		}
	}

	private void readOutside(SessionImplementor session, String type, Runnable read) {
		if (!this.readableOutside.getOrDefault(type, true)) {
			return;
		}
		try {
			runIsolated(session, read);
			this.readableOutside.put(type, true);
		}
		catch (RuntimeException ex) {
			if (!isRefusal(ex)) {
				throw ex;
			}
			// A type that has been readable is tried again, because a refusal can depend
			// on the row, or on what earlier transactions have left in the connection
			this.readableOutside.putIfAbsent(type, false);
			logger.debug("Entities of type %s cannot be reloaded outside a transaction".formatted(type), ex);
		}
	}

	/**
	 * Return whether the database has refused a read. A policy can raise any SQL state,
	 * so only the failures that are no refusals can be listed.
	 */
	private static boolean isRefusal(Throwable failure) {
		if (!(failure instanceof SQLException ex)) {
			return failure.getCause() != null && isRefusal(failure.getCause());
		}
		return ex.getSQLState() != null && !INCIDENTS.matcher(ex.getSQLState()).matches()
				&& !(ex instanceof SQLTransientException || ex instanceof SQLRecoverableException
						|| ex instanceof SQLNonTransientConnectionException);
	}

	private static boolean endsTransactionOnFailure(SessionImplementor session) {
		Dialect dialect = session.getJdbcServices().getDialect();
		// Under JTA, the read is not probed, because JTA allows no savepoint
		return (dialect instanceof PostgreSQLDialect || dialect instanceof CockroachDialect) && !usesJta(session);
	}

	/**
	 * Return whether a read must not use auto-commit. PostgreSQL returns a large object
	 * only inside a transaction. On PostgreSQL, MySQL and MariaDB, a router may also send
	 * a read with auto-commit to a replica that lacks the last holder's write.
	 */
	private static boolean needsTransaction(SessionImplementor session) {
		return endsTransactionOnFailure(session)
				|| (session.getJdbcServices().getDialect() instanceof MySQLDialect && !usesJta(session));
	}

	private static boolean usesJta(SessionImplementor session) {
		return session.getTransactionCoordinator().getTransactionCoordinatorBuilder().isJta();
	}

	/**
	 * Return whether an entity can be read by its id. The read runs in a second session,
	 * so that a failure does not end the application's transaction.
	 */
	private static boolean probe(SessionImplementor session, TrackedEntity sample) {
		try (StoredRows rows = new StoredRows(session)) {
			return succeeds(
					() -> runIsolated(session, () -> rows.read(sample.type(), sample.entry().getId(), LockMode.NONE)));
		}
	}

	/**
	 * Run a read in a transaction where it needs one, and so that its failure leaves the
	 * connection usable.
	 */
	private static void runIsolated(SessionImplementor session, Runnable read) {
		if (!needsTransaction(session)) {
			read.run();
			return;
		}
		Connection connection = session.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection();
		try {
			if (connection.getAutoCommit()) {
				runInOwnTransaction(session, connection, read);
			}
			else if (endsTransactionOnFailure(session)) {
				runBehindSavepoint(connection, read);
			}
			else {
				read.run();
			}
		}
		catch (SQLException ex) {
			throw session.getJdbcServices().getSqlExceptionHelper().convert(ex, "Could not begin or end a reload");
		}
	}

	private static void runInOwnTransaction(SessionImplementor session, Connection connection, Runnable read)
			throws SQLException {
		connection.setAutoCommit(false);
		try {
			read.run();
		}
		finally {
			// A callback of the entity may have given the connection back to the pool
			if (!connection.isClosed()) {
				if (endsTransactionOnFailure(session)) {
					// Unlike a commit, a rollback also succeeds after a failed read
					connection.rollback();
				}
				else {
					// Keep what a callback has written, as auto-commit would
					connection.commit();
				}
				connection.setAutoCommit(true);
			}
		}
	}

	/**
	 * A full rollback would also undo what was set when the connection was taken.
	 */
	private static void runBehindSavepoint(Connection connection, Runnable read) throws SQLException {
		Savepoint savepoint = connection.setSavepoint();
		boolean failed = true;
		try {
			read.run();
			failed = false;
		}
		finally {
			if (!connection.isClosed()) {
				if (failed) {
					connection.rollback(savepoint);
				}
				connection.releaseSavepoint(savepoint);
			}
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
