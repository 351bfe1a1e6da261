package io.distributedlock.transaction;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.transaction.TransactionLocks.EndAction;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.transaction.TransactionDefinition;

/**
 * Finds the open transaction that a locked method joins although Spring does not show it.
 * A transaction of a second manager hides the synchronizations of the first, but leaves
 * its connection on the thread. So a listener of the second can still write in the first,
 * which must then keep the method's locks and decide on its {@code onceFor} marks.
 */
final class JoinedTransaction {

	/**
	 * The hidden transaction of the locked method that runs on this thread.
	 */
	private static final ThreadLocal<@Nullable TransactionLocks> JOINED = new ThreadLocal<>();

	private final OwnTransactions ownTransactions;

	private final BeanFactory beans;

	JoinedTransaction(OwnTransactions ownTransactions, BeanFactory beans) {
		this.ownTransactions = ownTransactions;
		this.beans = beans;
	}

	/**
	 * Return the transaction that keeps the locks which this thread releases, or null.
	 */
	static @Nullable TransactionLocks keeper() {
		return TransactionLocks.isOpen() ? TransactionLocks.current() : hidden();
	}

	private static @Nullable TransactionLocks hidden() {
		TransactionLocks joined = JOINED.get();
		return (joined != null && joined.canBeJoined()) ? joined : null;
	}

	/**
	 * Run an action when the work of the current locked method has been committed or
	 * rolled back. Inside an open transaction of a second manager, the method may have
	 * written in both, so either rollback counts.
	 * @param keeper the result of {@link #keeper()}
	 */
	static void atEnd(TransactionLocks keeper, EndAction action) {
		TransactionLocks hidden = hidden();
		if (hidden == null || hidden == keeper) {
			keeper.atEnd(action);
			return;
		}
		keeper.atEnd((committed) -> {
			if (!committed) {
				return action.start(false);
			}
			hidden.atEnd(action);
			return CompletableFuture.completedFuture(null);
		});
	}

	/**
	 * Run a locked call, including the acquisition and release of its locks.
	 */
	@Nullable Object proceed(MethodInvocation invocation) throws Throwable {
		if (!TransactionLocks.hasSuspended()) {
			return invocation.proceed();
		}
		TransactionDefinition own = this.ownTransactions.definition(invocation);
		boolean writes = own != null && !own.isReadOnly() && !this.ownTransactions.isDeclaredIndependent(invocation);
		TransactionLocks ofCaller = JOINED.get();
		set(writes ? TransactionLocks.hiddenOf(ManagerLookup.managerOf(invocation, this.beans)) : null);
		try {
			return invocation.proceed();
		}
		finally {
			set(ofCaller);
		}
	}

	private static void set(@Nullable TransactionLocks joined) {
		if (joined != null) {
			JOINED.set(joined);
		}
		else {
			JOINED.remove();
		}
	}

}
