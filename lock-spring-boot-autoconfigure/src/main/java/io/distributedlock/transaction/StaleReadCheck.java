package io.distributedlock.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

import io.distributedlock.LockSpec;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.transaction.hibernate.HibernateContext;
import io.distributedlock.transaction.resource.ThreadResources;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.ibatis.session.LocalCacheScope;
import org.jspecify.annotations.Nullable;
import org.mybatis.spring.SqlSessionHolder;

import org.springframework.beans.BeansException;
import org.springframework.beans.PropertyAccessorFactory;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.util.ClassUtils;

/**
 * Detects that a lock is acquired inside a transaction that cannot see the changes of the
 * previous holder. Such a transaction reads from a snapshot, as with
 * {@code REPEATABLE_READ}, or from the session cache of MyBatis.
 */
final class StaleReadCheck {

	private static final PrintableLog logger = PrintableLog.of(StaleReadCheck.class);

	private static final boolean JDBC_PRESENT = ClassUtils
		.isPresent("org.springframework.jdbc.datasource.ConnectionHolder", StaleReadCheck.class.getClassLoader());

	private static final boolean MYBATIS_PRESENT = ClassUtils.isPresent("org.mybatis.spring.SqlSessionHolder",
			StaleReadCheck.class.getClassLoader());

	private static final String TRANSACTION_REMEDY = "Begin the transaction inside the lock, by locking the outermost "
			+ "@Transactional method. For other causes, such as 'distributed-lock.advisor-order', see "
			+ "docs/reference/transaction-limitations.md#a-transaction-that-begins-before-the-lock.";

	private static final String SNAPSHOT = "the caller has a transaction in which each read returns the data as of the "
			+ "first read, without the changes of the last holder. " + TRANSACTION_REMEDY;

	private final @Nullable Snapshots snapshots = JDBC_PRESENT ? new Snapshots() : null;

	private final StaleReadReports reports;

	private final @Nullable PersistenceContexts contexts;

	StaleReadCheck(StaleReadReports reports, @Nullable PersistenceContexts contexts) {
		this.reports = reports;
		this.contexts = contexts;
	}

	/**
	 * Check the current thread before it acquires a lock.
	 * @param call the locked call, if any
	 * @param transactional whether the thread is in a transaction
	 * @throws IllegalTransactionStateException if the lock is refused
	 */
	void check(LockSpec spec, @Nullable MethodInvocation call, boolean transactional) {
		String problem = findProblem(transactional);
		if (problem != null) {
			this.reports.report(new Acquisition(List.of(spec), call), problem);
		}
		else if (transactional && hasOtherSnapshot(ThreadResources.all(), TransactionLocks.isolationLevel())) {
			this.reports.reportWithoutRefusing(new Acquisition(List.of(spec), call), SNAPSHOT);
		}
	}

	/**
	 * Check a reactive transaction before it acquires a lock.
	 * @throws IllegalTransactionStateException if the lock is refused
	 */
	void check(LockSpec spec, TransactionContext transaction) {
		if (isSnapshot(transaction)) {
			this.reports.report(new Acquisition(List.of(spec), null), SNAPSHOT);
		}
		else if (hasOtherSnapshot(transaction.getResources(), null)) {
			this.reports.reportWithoutRefusing(new Acquisition(List.of(spec), null), SNAPSHOT);
		}
	}

	/**
	 * Return whether a transaction that is not one of JDBC or R2DBC reads from a
	 * snapshot, as all those of MongoDB do. A lock in such a transaction only causes a
	 * warning, because a refusal would break applications that already run with
	 * {@code stale-reads=fail}.
	 */
	private static boolean hasOtherSnapshot(Map<Object, Object> resources, @Nullable Integer isolation) {
		return isSnapshot(isolation) || resources.values()
			.stream()
			.anyMatch((resource) -> resource.getClass().getName().endsWith("MongoResourceHolder"));
	}

	private @Nullable String findProblem(boolean transactional) {
		Map<Object, Object> resources = ThreadResources.all();
		if (!transactional && hasSnapshot(false)) {
			return "the caller has a persistence context whose connection has no auto-commit, and each read returns the "
					+ "data as of the first read, without the changes of the last holder. "
					+ "Set 'spring.jpa.open-in-view' to false, unless views or controllers load data lazily.";
		}
		if (transactional && hasSnapshot(true)) {
			return SNAPSHOT;
		}
		if (transactional && MYBATIS_PRESENT && MyBatisSessions.keepResults(resources)) {
			return "the caller has a transaction in which MyBatis returns the first result of each query again, "
					+ "without the changes of the last holder. " + TRANSACTION_REMEDY;
		}
		return null;
	}

	/**
	 * Return whether the current thread reads from a snapshot that may have begun
	 * already.
	 * @param transactional whether it is in a transaction
	 */
	private boolean hasSnapshot(boolean transactional) {
		return transactional ? this.snapshots != null && this.snapshots.mayBeOld(ThreadResources.all())
				: this.contexts != null && hasSnapshot(this.contexts.connections());
	}

	/**
	 * Return whether one persistence context of the current thread reads from a snapshot
	 * that may have begun already.
	 * @param factory the entity manager factory of the context
	 * @param transactional whether the thread is in a transaction
	 */
	boolean hasSnapshot(Object factory, boolean transactional) {
		return (transactional && this.snapshots != null) ? this.snapshots.mayBeOldFor(factory, ThreadResources.all())
				: hasSnapshot(transactional);
	}

	private static @Nullable Integer isolationOf(Connection connection) {
		try {
			return connection.getTransactionIsolation();
		}
		catch (SQLException ex) {
			logger.debug("The isolation level of a transaction is not known", ex);
			return null;
		}
	}

	/**
	 * Return whether a connection commits each statement. If it does not, its first query
	 * begins a database transaction, whose snapshot lasts into the next transaction of
	 * the thread.
	 */
	private static boolean hasAutoCommit(Connection connection) {
		try {
			return connection.getAutoCommit();
		}
		catch (SQLException ex) {
			return false;
		}
	}

	private static boolean hasSnapshot(List<Connection> connections) {
		// This may run in each locked call, so it creates no stream
		for (Connection connection : connections) {
			if (!hasAutoCommit(connection) && isSnapshot(isolationOf(connection))) {
				return true;
			}
		}
		return false;
	}

	private static boolean isSnapshot(@Nullable Integer isolation) {
		return isolation != null && isolation >= Connection.TRANSACTION_REPEATABLE_READ;
	}

	private static boolean isSnapshot(TransactionContext transaction) {
		Integer isolation = transaction.getCurrentTransactionIsolationLevel();
		return (isolation != null) ? isSnapshot(isolation)
				: transaction.getResources().values().stream().anyMatch(StaleReadCheck::hasSnapshotOfR2dbc);
	}

	/**
	 * Return whether a resource holds a connection of R2DBC that reads from a snapshot.
	 * Drivers know this without asking the database. The property is read by its name,
	 * because R2DBC may be missing.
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
	 * Finds the transactions of JDBC and JPA that read from a snapshot. Loaded only if
	 * Spring's support for JDBC is present.
	 */
	private static final class Snapshots {

		/**
		 * The default isolation level of each data source or entity manager factory.
		 * Cached because some drivers ask the database.
		 */
		private final Map<Object, Integer> defaults = new ConcurrentHashMap<>();

		boolean mayBeOld(Map<Object, Object> resources) {
			return resources.entrySet()
				.stream()
				.anyMatch((each) -> isSnapshot(levelOf(each.getKey(), each.getValue())));
		}

		/**
		 * Decide for the persistence context of one factory. A JTA transaction can span
		 * several databases, so a context that has read in it is judged by its own
		 * isolation level. Any other context may share the connection of any snapshot,
		 * because different data sources can lead to one pool.
		 */
		boolean mayBeOldFor(Object factory, Map<Object, Object> resources) {
			Object own = resources.get(factory);
			Integer isolation = (own != null) ? levelOf(factory, own) : null;
			return (isolation != null) ? isSnapshot(isolation) : mayBeOld(resources);
		}

		/**
		 * Return the isolation level at which the transaction reads through a resource,
		 * or null if it does not, or the level is not known.
		 */
		private @Nullable Integer levelOf(Object key, Object resource) {
			if (resource instanceof ConnectionHolder holder) {
				// Under JTA, a holder gives up its connection when it is suspended
				return declaredOrDefault(key,
						() -> (holder.getConnectionHandle() != null) ? isolationOf(holder.getConnection()) : null);
			}
			// Under JTA, Spring binds no connection for JPA. The context of open-in-view
			// counts only once the transaction has used it.
			boolean used = ThreadResources.HIBERNATE_PRESENT && TransactionLocks.isUsedByTransaction(resource);
			HibernateContext context = used ? HibernateContext.of(ThreadResources.Jpa.entityManagerIn(resource)) : null;
			return (context != null && context.usesJta()) ? declaredOrDefault(key, context::isolationLevel) : null;
		}

		private @Nullable Integer declaredOrDefault(Object key, Supplier<@Nullable Integer> ask) {
			Integer declared = TransactionLocks.isolationLevel();
			return (declared != null) ? declared : this.defaults.computeIfAbsent(key, (same) -> ask.get());
		}

	}

	/**
	 * Finds the sessions of MyBatis that cache the results of queries. Loaded only if
	 * MyBatis is present.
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
