package io.distributedlock.transaction.hibernate;

import java.sql.SQLException;
import java.sql.SQLNonTransientConnectionException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransientException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

import io.distributedlock.internal.PrintableLog;
import org.hibernate.LockMode;
import org.hibernate.exception.SQLGrammarException;

/**
 * Knows which entities of a session factory can be read by their id. An entity that only
 * maps the result of a native query has no table. Others can be read only inside a
 * transaction, because each transaction sets the schema, role or variables of its tenant.
 * So the answers inside and outside a transaction are kept apart.
 */
final class MappedTables {

	private static final PrintableLog logger = PrintableLog.of(MappedTables.class);

	/**
	 * The SQL states that no setting of a transaction prevents: a broken connection, a
	 * transaction that has failed, a deadlock, a lack of resources, a timeout or
	 * cancellation, and a fault or shutdown of the server.
	 */
	private static final Pattern INCIDENTS = Pattern.compile("(08|25|40|53|57|58|70|HY|XX).*|55P03");

	private final Map<String, Boolean> readableInside = new ConcurrentHashMap<>();

	private final Map<String, Boolean> readableOutside = new ConcurrentHashMap<>();

	/**
	 * Read entities of one type by their id, unless that is impossible.
	 * @param sample one of these entities
	 */
	void read(ReloadTransaction transaction, TrackedEntity sample, Runnable read) {
		if (transaction.session().isTransactionInProgress()) {
			readInside(transaction, sample, read);
		}
		else {
			readOutside(transaction, sample.type().getEntityName(), read);
		}
	}

	private void readInside(ReloadTransaction transaction, TrackedEntity sample, Runnable read) {
		String type = sample.type().getEntityName();
		Boolean known = this.readableInside.get(type);
		if (known == null && transaction.endsOnFailure()) {
			known = probe(transaction, sample);
			this.readableInside.put(type, known);
		}
		if (known == null) {
			this.readableInside.put(type, succeeds(read));
		}
		else if (known) {
			read.run();
		}
	}

	private void readOutside(ReloadTransaction transaction, String type, Runnable read) {
		if (!this.readableOutside.getOrDefault(type, true)) {
			return;
		}
		try {
			transaction.run(read);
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

	/**
	 * Return whether an entity can be read by its id. The read runs in a second session,
	 * so that a failure does not end the application's transaction.
	 */
	private static boolean probe(ReloadTransaction transaction, TrackedEntity sample) {
		try (StoredRows rows = new StoredRows(transaction.session())) {
			return succeeds(
					() -> transaction.run(() -> rows.read(sample.type(), sample.entry().getId(), LockMode.NONE)));
		}
	}

	private static boolean succeeds(Runnable read) {
		try {
			read.run();
			return true;
		}
		catch (SQLGrammarException _) {
			return false;
		}
	}

}
