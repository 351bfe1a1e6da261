package io.distributedlock.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import io.distributedlock.LockException;
import io.distributedlock.LockSpec;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.apache.ibatis.session.LocalCacheScope;
import org.jspecify.annotations.Nullable;
import org.mybatis.spring.SqlSessionHolder;

import org.springframework.beans.BeansException;
import org.springframework.beans.PropertyAccessorFactory;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Detects threads that may use old data under a lock: the last holder may have changed
 * the data that the thread has read before. Logs a warning once for each lock name, or
 * refuses the lock.
 */
final class StaleReadCheck {

	private static final Log logger = LogFactory.getLog(StaleReadCheck.class);

	private static final boolean JDBC_PRESENT = ClassUtils
		.isPresent("org.springframework.jdbc.datasource.ConnectionHolder", StaleReadCheck.class.getClassLoader());

	private static final boolean MYBATIS_PRESENT = ClassUtils.isPresent("org.mybatis.spring.SqlSessionHolder",
			StaleReadCheck.class.getClassLoader());

	/**
	 * Names beyond this number are not reported. The application probably creates them at
	 * run time.
	 */
	private static final int MAX_NAMES = 200;

	private static final String CONTEXT_REMEDY = "Set 'spring.jpa.open-in-view' to false, or "
			+ "'distributed-lock.transaction.own-persistence-context' to true.";

	private static final String TRANSACTION_REMEDY = "Begin the transaction inside the lock, with @Transactional on the "
			+ "locked method and not on its callers, or give the locked method a transaction of its own (REQUIRES_NEW).";

	private static final String SNAPSHOT = "the caller has a transaction in which each read returns the data as of the "
			+ "first read, without the changes of the last holder. " + TRANSACTION_REMEDY;

	private final boolean refuse;

	private final @Nullable Snapshots snapshots = JDBC_PRESENT ? new Snapshots() : null;

	private final Set<String> reported = ConcurrentHashMap.newKeySet();

	/**
	 * Create a check.
	 * @param refuse whether to refuse a lock if the thread may use old data
	 */
	StaleReadCheck(boolean refuse) {
		this.refuse = refuse;
	}

	/**
	 * Check the data that the current thread has read before it acquires a lock.
	 * @param spec the lock
	 * @param transactional whether the thread is in a transaction
	 * @throws IllegalTransactionStateException if the lock is refused
	 */
	void check(LockSpec spec, boolean transactional) {
		if (!isReported(spec)) {
			report(spec, findProblem(transactional));
		}
	}

	/**
	 * Check the data that a reactive transaction has read before it acquires a lock.
	 * @param spec the lock
	 * @param transaction the transaction
	 * @throws IllegalTransactionStateException if the lock is refused
	 */
	void check(LockSpec spec, TransactionContext transaction) {
		if (!isReported(spec)) {
			report(spec, isSnapshot(transaction) ? SNAPSHOT : null);
		}
	}

	private boolean isReported(LockSpec spec) {
		return !this.refuse && (this.reported.contains(spec.name()) || this.reported.size() >= MAX_NAMES);
	}

	private void report(LockSpec spec, @Nullable String problem) {
		if (problem == null) {
			return;
		}
		String key = LockException.printable(spec.key());
		String name = LockException.printable(spec.name());
		if (this.refuse) {
			throw new IllegalTransactionStateException(
					"Lock '%s' (name '%s') is refused, as it protects no data that was read before it: %s"
						.formatted(key, name, problem));
		}
		if (this.reported.add(spec.name())) {
			logger.warn(("Lock '%s' (name '%s') protects no data that was read before it: %s "
					+ "This is reported once for each lock name.")
				.formatted(key, name, problem));
		}
	}

	private @Nullable String findProblem(boolean transactional) {
		Map<Object, Object> resources = TransactionSynchronizationManager.getResourceMap();
		if (resources.isEmpty()) {
			// Only a connection or session of the thread can hold old data
			return null;
		}
		if (PersistenceContexts.haveEntities(resources)) {
			return "the caller has a persistence context with entities in it, and JPA returns them again as they are, "
					+ "without the changes of the last holder. "
					+ (transactional ? TRANSACTION_REMEDY : CONTEXT_REMEDY);
		}
		if (!transactional && hasSnapshot(PersistenceContexts.connectionsWithoutAutoCommit(resources))) {
			return "the caller has a persistence context whose connection has no auto-commit, and each read returns the "
					+ "data as of the first read, without the changes of the last holder. " + CONTEXT_REMEDY;
		}
		if (transactional && this.snapshots != null && this.snapshots.mayBeOld(resources)) {
			return SNAPSHOT;
		}
		if (transactional && MYBATIS_PRESENT && MyBatisSessions.keepResults(resources)) {
			return "the caller has a transaction in which MyBatis returns the first result of each query again, "
					+ "without the changes of the last holder. " + TRANSACTION_REMEDY;
		}
		return null;
	}

	private static boolean isSnapshot(Connection connection) {
		try {
			return isSnapshot(connection.getTransactionIsolation());
		}
		catch (SQLException ex) {
			logger.debug("The isolation level of a transaction is not known", ex);
			return false;
		}
	}

	private static boolean hasSnapshot(List<Connection> connections) {
		// This may run in each locked call, so it creates no stream
		for (Connection connection : connections) {
			if (isSnapshot(connection)) {
				return true;
			}
		}
		return false;
	}

	private static boolean isSnapshot(int isolation) {
		return isolation >= Connection.TRANSACTION_REPEATABLE_READ;
	}

	private static boolean isSnapshot(TransactionContext transaction) {
		Integer isolation = transaction.getCurrentTransactionIsolationLevel();
		return (isolation != null) ? isSnapshot(isolation)
				: transaction.getResources().values().stream().anyMatch(StaleReadCheck::hasSnapshotOfR2dbc);
	}

	/**
	 * Return whether a resource holds a connection of R2DBC that reads from a snapshot.
	 * Drivers know this without asking the database. Uses names only, as R2DBC may be
	 * missing.
	 */
	private static boolean hasSnapshotOfR2dbc(Object resource) {
		try {
			String isolation = String.valueOf(PropertyAccessorFactory.forBeanPropertyAccess(resource)
				.getPropertyValue("connection.transactionIsolationLevel"));
			return isolation.contains("REPEATABLE READ") || isolation.contains("SERIALIZABLE");
		}
		catch (BeansException ex) {
			return false;
		}
	}

	/**
	 * Transactions of JDBC that read from a snapshot. Loaded only if Spring's support for
	 * JDBC is present.
	 */
	private static final class Snapshots {

		/**
		 * Whether connections read from a snapshot by default, by data source. Cached
		 * because some drivers ask the database.
		 */
		private final Map<Object, Boolean> byDefault = new ConcurrentHashMap<>();

		boolean mayBeOld(Map<Object, Object> resources) {
			Integer isolation = TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();
			return resources.entrySet()
				.stream()
				.anyMatch((resource) -> resource.getValue() instanceof ConnectionHolder holder
						&& ((isolation != null) ? isSnapshot(isolation) : this.byDefault
							.computeIfAbsent(resource.getKey(), (ignored) -> isSnapshot(holder.getConnection()))));
		}

	}

	/**
	 * Sessions of MyBatis. Loaded only if MyBatis is present.
	 */
	private static final class MyBatisSessions {

		static boolean keepResults(Map<Object, Object> resources) {
			return resources.values()
				.stream()
				.anyMatch((resource) -> resource instanceof SqlSessionHolder holder
						&& holder.getSqlSession().getConfiguration().getLocalCacheScope() == LocalCacheScope.SESSION);
		}

	}

}
