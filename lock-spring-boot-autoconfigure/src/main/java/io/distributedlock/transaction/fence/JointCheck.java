package io.distributedlock.transaction.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;

/**
 * Checks the holders of several keys with one query, instead of a round trip for each. It
 * covers the usual case, in which each row names its holder and was used recently. The
 * {@link FenceTable} checks the other holders one by one.
 * <p>
 * The query locks its rows in the order of their keys, as a {@link FenceUpsert} does.
 */
final class JointCheck {

	private static final PrintableLog logger = PrintableLog.of(JointCheck.class);

	private final Database database;

	private final Statements statements;

	private final String select;

	/**
	 * Create an instance.
	 * @param aging the condition for a row whose time of last use needs an update
	 */
	JointCheck(Database database, Statements statements, StallLimit stallLimit, String aging) {
		this.database = database;
		this.statements = statements;
		this.select = "select case when " + aging + " then null else holder end" + stallLimit.column() + " from "
				+ FenceTable.NAME;
	}

	/**
	 * Lock the rows that name their holders until the end of the transaction.
	 * @param fences in the order of their keys
	 * @return the fences that are left to check
	 */
	List<Fence> check(Connection connection, List<Fence> fences) throws SQLException {
		try {
			Set<Long> holders = this.database.isMySqlFamily() ? lockInUnion(connection, fences)
					: lockSorted(connection, fences);
			return fences.stream().filter((fence) -> !holders.contains(fence.holder())).toList();
		}
		catch (SQLException | RuntimeException ex) {
			if (ex instanceof SQLException failure && !isRefusalOfText(failure)) {
				throw ex;
			}
			logger.debug("Several fences could not be checked together", ex);
			return fences;
		}
	}

	/**
	 * PostgreSQL locks rows after it has sorted them. It may scan a small table, so the
	 * cheaper comparison comes first.
	 */
	private Set<Long> lockSorted(Connection connection, List<Fence> fences) throws SQLException {
		String list = " in (" + String.join(", ", Collections.nCopies(fences.size(), "?")) + ")";
		List<String> ids = fences.stream().map(Fence::id).toList();
		List<Long> holders = fences.stream().map(Fence::holder).toList();
		return this.statements.queryAll(connection,
				this.select + " where holder" + list + " and lock_id" + list + " order by strpos(?, lock_id) "
						+ this.database.rowLock(),
				Stream.of(holders, ids, List.of(String.join(",", ids))).flatMap(List::stream).toArray());
	}

	/**
	 * MySQL locks rows as it reads them, so each needs a query of its own. The last one
	 * has no parentheses, so that a proxy sees at the end of the text that it locks.
	 */
	private Set<Long> lockInUnion(Connection connection, List<Fence> fences) throws SQLException {
		String one = this.select + " where lock_id = ? and holder = ? " + this.database.rowLock();
		return this.statements.queryAll(connection, ("(" + one + ") union all ").repeat(fences.size() - 1) + one,
				fences.stream().flatMap((fence) -> Stream.of(fence.id(), fence.holder())).toArray());
	}

	/**
	 * Return whether a parser has refused the query. Any other failure may have rolled
	 * the transaction back, so that further checks would pass in an empty one. On
	 * PostgreSQL, every error of the server ends the transaction.
	 */
	private boolean isRefusalOfText(SQLException ex) {
		if (Database.isTimeout(ex)) {
			return false;
		}
		String state = ex.getSQLState();
		return state == null || (this.database.isMySqlFamily() && (state.startsWith("42") || state.startsWith("0A")));
	}

}
