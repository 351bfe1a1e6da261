package io.distributedlock.transaction;

import java.util.ArrayList;
import java.util.List;

import reactor.core.publisher.Mono;

import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.support.ResourceHolderSupport;

/**
 * A synchronization that follows the suspensions of a reactive transaction, and so can
 * tell its end from the context that it shares with inner transactions.
 * <p>
 * A cancellation ends the outer and the inner transaction at the same time, and each
 * removes what the other needs from their context. If the outer one ends first, Spring
 * resumes none of its synchronizations. If it ends while the inner one gives up its
 * connection, Spring resumes only the first, so this one is ordered before all others.
 */
final class ReactiveSuspensions implements TransactionSynchronization, PriorityOrdered {

	private final TransactionContext transaction;

	/**
	 * The resource holders of the transaction, while it is suspended.
	 */
	private final List<ResourceHolderSupport> holders = new ArrayList<>();

	/**
	 * Those of the holders that only this class has marked as used by a transaction.
	 */
	private final List<ResourceHolderSupport> marked = new ArrayList<>();

	private boolean suspended;

	ReactiveSuspensions(TransactionContext transaction) {
		this.transaction = transaction;
	}

	/**
	 * Return whether an inner transaction has taken the place of this one.
	 */
	synchronized boolean isSuspended() {
		return this.suspended;
	}

	/**
	 * Return whether the transaction has ended. If it is still suspended, the inner one
	 * may not have.
	 */
	synchronized boolean hasEnded() {
		if (!this.suspended) {
			return !this.transaction.isActualTransactionActive();
		}
		// The context belongs to the inner transaction, and looks idle while that begins
		return !this.holders.isEmpty() && this.holders.stream().noneMatch(TransactionLocks::isUsedByTransaction);
	}

	@Override
	public Mono<Void> suspend() {
		return Mono.fromRunnable(this::beginSuspension);
	}

	private synchronized void beginSuspension() {
		this.suspended = true;
		for (Object resource : this.transaction.getResources().values()) {
			if (resource instanceof ResourceHolderSupport holder) {
				this.holders.add(holder);
				// R2DBC does not set this flag, but its removal is the only visible sign
				// that a holder has been cleared
				if (!holder.isSynchronizedWithTransaction()) {
					holder.setSynchronizedWithTransaction(true);
					this.marked.add(holder);
				}
			}
		}
	}

	@Override
	public Mono<Void> resume() {
		return Mono.fromRunnable(this::endSuspension);
	}

	private synchronized void endSuspension() {
		this.suspended = false;
		this.marked.forEach((holder) -> holder.setSynchronizedWithTransaction(false));
		this.marked.clear();
		this.holders.clear();
	}

	@Override
	public int getOrder() {
		return HIGHEST_PRECEDENCE;
	}

}
