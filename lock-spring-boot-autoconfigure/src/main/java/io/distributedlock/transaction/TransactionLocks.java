package io.distributedlock.transaction;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The locks that a thread has released inside a transaction. They are kept until the
 * transaction has been committed or rolled back. Otherwise the next holder would read the
 * old data.
 * <p>
 * Other synchronizations may still write when the transaction has completed, as a
 * {@code RedisTemplate} does, and no order puts this one behind them all. So the locks
 * are released when the manager tells its listeners, which it does last. If that will not
 * happen, they are released by a synchronization that is registered as late as possible.
 */
final class TransactionLocks implements TransactionSynchronization {

	private static final Log logger = LogFactory.getLog(TransactionLocks.class);

	/**
	 * The locks of the transaction that was current on this thread before an inner one
	 * replaced it.
	 */
	private static final ThreadLocal<@Nullable TransactionLocks> REPLACED = new ThreadLocal<>();

	private final List<Runnable> releases = new ArrayList<>();

	private final @Nullable Object manager;

	/**
	 * The transaction, if its manager has {@link TransactionListener our listener}.
	 */
	private final @Nullable TransactionExecution execution;

	/**
	 * The synchronization whose completion counts.
	 */
	private TransactionSynchronization last = this;

	private final @Nullable TransactionLocks around = REPLACED.get();

	private int independentCalls;

	private Map<Object, Object> resourcesAtSuspension = Map.of();

	private TransactionLocks(@Nullable Object manager, @Nullable TransactionExecution execution) {
		this.manager = manager;
		this.execution = execution;
	}

	/**
	 * Return the locks of the current transaction, which must be open.
	 */
	static TransactionLocks current() {
		return current(null, null);
	}

	/**
	 * Return the locks of the current transaction, which must be open.
	 * @param manager the transaction manager that has just begun the transaction, or null
	 * if it is not known
	 * @param execution the transaction, if {@link #afterAllSynchronizations} will be
	 * called for it
	 */
	static TransactionLocks current(@Nullable Object manager, @Nullable TransactionExecution execution) {
		for (TransactionSynchronization each : TransactionSynchronizationManager.getSynchronizations()) {
			if (each instanceof TransactionLocks locks) {
				return locks;
			}
		}
		TransactionLocks locks = new TransactionLocks(manager, execution);
		TransactionSynchronizationManager.registerSynchronization(locks);
		return locks;
	}

	/**
	 * Record the start of a locked call that is independent of this transaction: the call
	 * suspends the transaction before its body runs.
	 */
	void beginIndependentCall() {
		this.independentCalls++;
	}

	/**
	 * Record the end of such a call, which has released its locks.
	 */
	void endIndependentCall() {
		this.independentCalls--;
	}

	/**
	 * Return whether such a call acquires or releases its locks now. While its body runs,
	 * this is not the current transaction.
	 */
	boolean isInIndependentCall() {
		return this.independentCalls > 0;
	}

	/**
	 * Return whether this transaction keeps any locks.
	 */
	boolean areKept() {
		return !this.releases.isEmpty();
	}

	/**
	 * Keep a lock until this transaction has completed, unless an independent call
	 * releases it.
	 * @param release releases the lock
	 * @return whether the lock is kept
	 */
	boolean keep(Runnable release) {
		if (isInIndependentCall()) {
			return false;
		}
		this.releases.add(release);
		return true;
	}

	/**
	 * Return the resources of each suspended transaction of the current thread.
	 */
	static List<Map<Object, Object>> suspendedResources() {
		TransactionLocks latest = REPLACED.get();
		if (latest == null) {
			return List.of();
		}
		List<Map<Object, Object>> resources = new ArrayList<>();
		for (TransactionLocks each = latest; each != null; each = each.around) {
			resources.add(each.resourcesAtSuspension);
		}
		return resources;
	}

	@Override
	public void suspend() {
		this.resourcesAtSuspension = Map.copyOf(TransactionSynchronizationManager.getResourceMap());
		REPLACED.set(this);
	}

	@Override
	public void resume() {
		if (this.around != null) {
			REPLACED.set(this.around);
		}
		else {
			REPLACED.remove();
		}
	}

	/**
	 * Return the locks of the nearest enclosing transaction that is still active. A
	 * transaction suspends those of the same transaction manager, but not those of
	 * others.
	 */
	private @Nullable TransactionLocks ofOpenTransactionAround() {
		List<@Nullable Object> managers = new ArrayList<>();
		TransactionLocks each = this;
		while (each != null && (each == this || managers.contains(each.manager))) {
			managers.add(each.manager);
			each = each.around;
		}
		return each;
	}

	@Override
	public void beforeCommit(boolean readOnly) {
		// A failure in this phase may skip the next one
		moveToEnd();
	}

	@Override
	public void beforeCompletion() {
		moveToEnd();
	}

	private void moveToEnd() {
		if (areKept()) {
			this.last = new End();
			TransactionSynchronizationManager.registerSynchronization(this.last);
		}
	}

	@Override
	public void afterCompletion(int status) {
		completed(this, status);
	}

	private void completed(TransactionSynchronization synchronization, int status) {
		if (synchronization != this.last || !areKept()) {
			return;
		}
		// After some failures, the manager does not tell its listeners
		if (this.execution != null && status != STATUS_UNKNOWN) {
			TransactionSynchronizationManager.bindResource(this.execution, this);
		}
		else {
			release();
		}
	}

	/**
	 * Release the locks of a transaction whose synchronizations have all completed.
	 */
	static void afterAllSynchronizations(TransactionExecution execution) {
		if (TransactionSynchronizationManager.unbindResourceIfPossible(execution) instanceof TransactionLocks locks) {
			locks.release();
		}
	}

	private void release() {
		TransactionLocks open = ofOpenTransactionAround();
		if (open != null) {
			open.releases.addAll(this.releases);
			return;
		}
		for (int i = this.releases.size() - 1; i >= 0; i--) {
			try {
				this.releases.get(i).run();
			}
			catch (RuntimeException ex) {
				// The other locks must be released, too
				logger.error(
						"A lock could not be released after its transaction. It is free when its time to live ends",
						ex);
			}
		}
	}

	/**
	 * Follows all synchronizations that were registered before it.
	 */
	private final class End implements TransactionSynchronization {

		@Override
		public void afterCommit() {
			moveToEnd();
		}

		@Override
		public void afterCompletion(int status) {
			completed(this, status);
		}

	}

}
