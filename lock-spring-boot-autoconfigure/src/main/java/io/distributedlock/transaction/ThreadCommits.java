package io.distributedlock.transaction;

import io.distributedlock.once.OnceCall;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionStatus;

/**
 * Watches the transactions that decide whether a blocking call with {@code onceFor} has
 * succeeded: that of its caller, or those that begin in it. The latter may be rolled back
 * without an exception.
 */
final class ThreadCommits {

	private final @Nullable ThreadCommits outer = TransactionListener.WATCH.get();

	private final OnceCall call;

	private final int propagation;

	/**
	 * Whether the method begins inside a transaction, and is not known to suspend it.
	 */
	private final boolean inside;

	private @Nullable TransactionExecution own;

	private boolean begun;

	private ThreadCommits(OnceCall call, int propagation, boolean inside) {
		this.call = call;
		this.propagation = propagation;
		this.inside = inside;
	}

	static Runnable watch(MethodInvocation invocation, OnceCall call, OwnTransactions transactions) {
		TransactionDefinition definition = transactions.definition(invocation);
		ThreadCommits watch = new ThreadCommits(call,
				(definition != null) ? definition.getPropagationBehavior() : TransactionDefinition.PROPAGATION_SUPPORTS,
				ThreadTransactions.isTransactionOpen() && !transactions.isIndependent(invocation));
		TransactionListener.WATCH.set(watch);
		return watch::end;
	}

	void begun(TransactionExecution transaction) {
		// What a method does beside the transaction of its caller is not its work
		boolean counts = !this.inside || this.propagation == TransactionDefinition.PROPAGATION_NESTED
				|| this.propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW;
		if (counts && this.own == null && transaction instanceof TransactionStatus && !transaction.isReadOnly()) {
			this.own = transaction;
			this.begun = true;
		}
		if (this.outer != null) {
			this.outer.begun(transaction);
		}
	}

	void completed(TransactionExecution transaction, boolean committed) {
		if (transaction == this.own) {
			this.own = null;
			this.call.ownCompleted(committed);
		}
		if (this.outer != null) {
			this.outer.completed(transaction, committed);
		}
	}

	private void end() {
		if (this.outer != null) {
			TransactionListener.WATCH.set(this.outer);
		}
		else {
			TransactionListener.WATCH.remove();
		}
		// With several transaction managers, only this shows that the method had its own
		boolean separate = this.begun && this.propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW;
		if (this.inside && !separate && ThreadTransactions.isTransactionOpen()) {
			JoinedCalls.current().add(this.call);
		}
	}

}
