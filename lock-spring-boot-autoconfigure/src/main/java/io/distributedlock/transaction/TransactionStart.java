package io.distributedlock.transaction;

import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;

/**
 * Prepares each transaction to keep locks. A transaction of another transaction manager
 * may begin inside it, and hand over its locks when it has completed.
 *
 * @param manager the transaction manager
 */
record TransactionStart(Object manager) implements TransactionExecutionListener {

	@Override
	public void afterBegin(TransactionExecution transaction, @Nullable Throwable beginFailure) {
		if (beginFailure == null && ThreadTransactions.isTransactionOpen()) {
			TransactionLocks.current(this.manager);
		}
	}

}
