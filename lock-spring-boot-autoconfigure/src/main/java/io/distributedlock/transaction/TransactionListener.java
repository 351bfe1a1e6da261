package io.distributedlock.transaction;

import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionStatus;

/**
 * Prepares each transaction to keep locks, and releases them at its very end. A
 * transaction of another transaction manager may begin inside it, and hand over its locks
 * when it has completed.
 * <p>
 * This must be the first listener of its manager. An exception of an earlier one would
 * keep the locks for good.
 *
 * @param manager the transaction manager
 */
record TransactionListener(Object manager) implements TransactionExecutionListener {

	@Override
	public void afterBegin(TransactionExecution transaction, @Nullable Throwable beginFailure) {
		if (beginFailure == null && ThreadTransactions.isTransactionOpen()) {
			// A reactive transaction may begin on a thread that has a blocking one
			boolean ofThread = transaction instanceof TransactionStatus && transaction.isNewTransaction();
			TransactionLocks.current(this.manager, ofThread ? transaction : null);
		}
	}

	@Override
	public void afterCommit(TransactionExecution transaction, @Nullable Throwable commitFailure) {
		TransactionLocks.afterAllSynchronizations(transaction);
	}

	@Override
	public void afterRollback(TransactionExecution transaction, @Nullable Throwable rollbackFailure) {
		TransactionLocks.afterAllSynchronizations(transaction);
	}

}
