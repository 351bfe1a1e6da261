package io.distributedlock.transaction;

import java.util.List;

import io.distributedlock.LockWarnings;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Warnings;

import org.springframework.transaction.IllegalTransactionStateException;

/**
 * Reports the problems of a lock that is taken inside a transaction or persistence
 * context: stale data, a connection that waiters keep, and the cost of the reload. It
 * warns once for each method and cause, or refuses the lock. A semaphore is never blamed
 * for stale data.
 */
final class InnerLockReports {

	private static final PrintableLog logger = PrintableLog.of(InnerLockReports.class);

	/**
	 * Bounds the warnings of an application that creates lock names at run time.
	 */
	private static final int MAX_BY_NAME = 200;

	private final Warnings byMethod = new Warnings(Integer.MAX_VALUE);

	private final Warnings byName = new Warnings(MAX_BY_NAME);

	private final boolean refuse;

	InnerLockReports(boolean refuse) {
		this.refuse = refuse;
	}

	/**
	 * Warn, or refuse the lock.
	 * @param problem the cause and its remedy, without data that varies from call to call
	 * @throws IllegalTransactionStateException if the lock is refused
	 */
	void report(Acquisition acquisition, String problem) {
		if (this.refuse && !acquisition.isOfSemaphores()) {
			throw refusal(acquisition, problem);
		}
		reportWithoutRefusing(acquisition, problem);
	}

	/**
	 * Return the exception for a refused lock. In a {@code beforeCommit} callback, Spring
	 * takes a {@code TransactionException} for a failed commit, and does not roll back.
	 * JDBC would then commit the work so far, and JPA would lose its connection.
	 */
	static RuntimeException refusal(Acquisition acquisition, String problem) {
		String message = "Lock %s is refused, as it protects no data that was read before it: %s"
			.formatted(acquisition.describe(), problem);
		return TransactionLocks.isPreparingCommit() ? new IllegalStateException(message)
				: new IllegalTransactionStateException(message);
	}

	void reportWithoutRefusing(Acquisition acquisition, String problem) {
		if (!acquisition.isOfSemaphores() && isFirst(acquisition, problem)) {
			logger.warn("Lock %s protects no data that was read before it: %s This is reported once for each %s."
				.formatted(acquisition.describe(), problem, scope(acquisition)));
		}
	}

	void warnOfConnection(Acquisition acquisition) {
		if (isFirst(acquisition, "connection")) {
			logger.warn(("Semaphore %s is requested in a transaction, so each caller keeps a database connection while "
					+ "it waits for a permit, and a queue can exhaust the pool. " + LockWarnings.COPY_THE_LOCK
					+ " This is reported once for each %s.")
				.formatted(acquisition.describe(), scope(acquisition)));
		}
	}

	void warnOfCost(Acquisition acquisition) {
		if (isFirst(acquisition, "cost")) {
			logger.warn(("Lock %s is taken again and again in a large persistence context. Each lock checks all its "
					+ "entities for changes, so the time grows with the square of their number. Read and change them "
					+ "in small transactions, unless they must commit together. This is reported once for each %s.")
				.formatted(acquisition.describe(), scope(acquisition)));
		}
	}

	private boolean isFirst(Acquisition acquisition, String topic) {
		return ((acquisition.call() != null) ? this.byMethod : this.byName)
			.isFirst(List.of(acquisition.origin(), topic));
	}

	private static String scope(Acquisition acquisition) {
		return (acquisition.call() != null) ? "method" : "lock name";
	}

}
