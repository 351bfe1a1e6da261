package io.distributedlock.transaction;

import java.util.concurrent.atomic.AtomicReference;

import io.distributedlock.InternalApi;
import io.distributedlock.interceptor.call.SubscriptionScope;
import io.distributedlock.interceptor.call.SubscriptionScope.InnerScopes;
import io.distributedlock.internal.Warnings;
import io.distributedlock.once.OnceCall;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionContextManager;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;

/**
 * Finds the reactive transaction of a subscription. The transaction keeps its locks until
 * it has completed.
 * <p>
 * Internal: the auto-configuration sets it on the advisor.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ReactiveTransactionScopes implements SubscriptionScope.Finder {

	private final OwnTransactions ownTransactions;

	private volatile boolean commitGuard = true;

	private final StaleReadCheck staleReads;

	private final Warnings warnings = new Warnings();

	/**
	 * Create the scopes.
	 * @param ownTransactions recognizes methods that suspend the surrounding transaction
	 * @param refuseStaleReads whether to refuse a lock, instead of logging a warning, if
	 * the transaction may use data that it has read before
	 */
	public ReactiveTransactionScopes(OwnTransactions ownTransactions, boolean refuseStaleReads) {
		this.ownTransactions = ownTransactions;
		this.staleReads = new StaleReadCheck(refuseStaleReads);
	}

	/**
	 * Set whether a transaction is rolled back if it has lost a lock that it keeps, or
	 * one around it.
	 * @param commitGuard whether to roll back, by default true
	 */
	public void setCommitGuard(boolean commitGuard) {
		this.commitGuard = commitGuard;
	}

	@Override
	public @Nullable SubscriptionScope find(ContextView context) {
		TransactionContext transaction = openTransaction(context);
		return (transaction != null) ? scope(transaction, this.staleReads, this.commitGuard) : null;
	}

	@Override
	public void watchCommits(MethodInvocation invocation, ContextView context, @Nullable InnerScopes inner,
			OnceCall call) {
		TransactionContext around = openTransaction(context);
		if (around != null && keepLocksOf(invocation)) {
			call.joinCaller();
			synchronized (around) {
				new TransactionSynchronizationManager(around).registerSynchronization(ReactiveCommits.ofCaller(call));
			}
		}
		if ((around == null || this.ownTransactions.isDeclaredIndependent(invocation))
				&& this.ownTransactions.transactionName(invocation) != null
				&& inner instanceof InnerTransactions transactions) {
			transactions.addToEach(ReactiveCommits.inside(call));
		}
	}

	private static @Nullable TransactionContext openTransaction(ContextView context) {
		if (context.isEmpty()) {
			return null;
		}
		// This does not wait: the transaction is either in the context or not
		AtomicReference<@Nullable TransactionContext> found = new AtomicReference<>();
		TransactionContextManager.currentContext()
			.contextWrite(Context.of(context))
			.subscribe(found::set, (notFound) -> {
			});
		TransactionContext transaction = found.get();
		return (transaction != null && transaction.isActualTransactionActive()
				&& transaction.getSynchronizations() != null) ? transaction : null;
	}

	@Override
	public boolean keepLocksOf(MethodInvocation invocation) {
		return !this.ownTransactions.isIndependent(invocation);
	}

	@Override
	public InnerScopes watchInnerScopes() {
		return new InnerTransactions(this.commitGuard, this.warnings);
	}

	/**
	 * Return the one scope of a transaction, in which subscriptions may run at the same
	 * time.
	 */
	private static SubscriptionScope scope(TransactionContext transaction, StaleReadCheck staleReads, boolean guarded) {
		synchronized (transaction) {
			ReactiveTransactionLocks locks = ReactiveTransactionLocks.find(transaction);
			if (locks == null) {
				locks = new ReactiveTransactionLocks(transaction,
						new SubscriptionScope((spec) -> staleReads.check(spec, transaction)), guarded);
				new TransactionSynchronizationManager(transaction).registerSynchronization(locks);
			}
			return locks.scope();
		}
	}

}
