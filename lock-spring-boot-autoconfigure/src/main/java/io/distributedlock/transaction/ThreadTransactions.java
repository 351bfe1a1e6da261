package io.distributedlock.transaction;

import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.LockedSection;
import io.distributedlock.engine.TransactionHooks;
import io.distributedlock.internal.Warnings;
import io.distributedlock.once.CommitWatch;
import io.distributedlock.once.OnceCall;
import io.distributedlock.pool.ConnectionPool;
import io.distributedlock.pool.HeldConnection;
import io.distributedlock.pool.ThreadConnections;
import io.distributedlock.transaction.fence.FenceSettings;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.support.StaticListableBeanFactory;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Fits locks into the transaction of the calling thread, in four steps:
 * <ol>
 * <li>{@link #aroundLock} separates a locked method from the transaction or persistence
 * context of its caller, if the method has its own.
 * <li>{@link #beforeAcquire} checks whether the thread may use stale data under the lock.
 * <li>{@link #beginLockedCode} keeps the locked code from using entities as they were
 * before the lock.
 * <li>{@link #postponeRelease} keeps the lock until the transaction has completed.
 * </ol>
 * The first step applies to annotated methods only. For subscriptions, see
 * {@link ReactiveTransactionScopes}.
 * <p>
 * Internal: the auto-configuration creates it.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ThreadTransactions implements TransactionHooks, ThreadConnections, CommitWatch {

	private static final Log logger = LogFactory.getLog(ThreadTransactions.class);

	private static final boolean JPA_PRESENT = Stream
		.of("org.springframework.orm.jpa.EntityManagerHolder", "jakarta.persistence.EntityManager")
		.allMatch((name) -> ClassUtils.isPresent(name, ThreadTransactions.class.getClassLoader()));

	private static final boolean HIKARI_PRESENT = Stream
		.of("com.zaxxer.hikari.HikariDataSource", "org.springframework.jdbc.datasource.ConnectionHolder")
		.allMatch((name) -> ClassUtils.isPresent(name, ThreadTransactions.class.getClassLoader()));

	private final @Nullable ConnectionPools pools = HIKARI_PRESENT ? new ConnectionPools(JPA_PRESENT) : null;

	private final Warnings warnings = new Warnings();

	private final OwnTransactions ownTransactions;

	private final boolean ownPersistenceContext;

	private final StaleReadCheck staleReads;

	private final @Nullable PersistenceContexts contexts;

	private ThreadFences fences = new ThreadFences(null, new StaticListableBeanFactory());

	/**
	 * Create an instance.
	 * @param ownTransactions recognizes methods that suspend the surrounding transaction
	 * @param ownPersistenceContext whether a method that is called outside a transaction
	 * ignores the persistence context of its caller
	 * @param refuseStaleReads whether to refuse a lock, instead of logging a warning, if
	 * the thread may use data that it has read before
	 */
	public ThreadTransactions(OwnTransactions ownTransactions, boolean ownPersistenceContext,
			boolean refuseStaleReads) {
		this(ownTransactions, new StaleReadSettings(true, true, refuseStaleReads, ownPersistenceContext),
				new StaticListableBeanFactory());
	}

	/**
	 * Create an instance.
	 * @param ownTransactions recognizes methods that suspend the surrounding transaction
	 * @param settings what to do about data that a thread has read before a lock
	 * @param beans has the entity manager factories, if any
	 */
	public ThreadTransactions(OwnTransactions ownTransactions, StaleReadSettings settings, BeanFactory beans) {
		StaleReadReports reports = new StaleReadReports(settings.refuse());
		this.ownTransactions = ownTransactions;
		this.ownPersistenceContext = settings.ownPersistenceContext();
		this.contexts = JPA_PRESENT ? new PersistenceContexts(settings, reports, beans) : null;
		this.staleReads = new StaleReadCheck(reports, this.contexts);
	}

	/**
	 * Allow fenced locks. Must be called before this object is used.
	 * @param settings the settings of the fences
	 * @param beans has the transaction managers
	 */
	public void allowFences(FenceSettings settings, ListableBeanFactory beans) {
		this.fences = new ThreadFences(settings, beans);
	}

	ThreadFences fences() {
		return this.fences;
	}

	/**
	 * Run a locked call, including the acquisition and release of its locks.
	 * @param invocation the call
	 * @return its result
	 * @throws Throwable if the call fails
	 */
	public @Nullable Object aroundLock(MethodInvocation invocation) throws Throwable {
		if (!isTransactionOpen()) {
			return (this.ownPersistenceContext && this.contexts != null && !isTransactionBound())
					? this.contexts.proceedWithout(invocation) : invocation.proceed();
		}
		TransactionLocks locks = TransactionLocks.current();
		if (!this.ownTransactions.isIndependent(invocation)) {
			return proceedInside(locks, invocation);
		}
		locks.beginIndependentCall();
		try {
			return invocation.proceed();
		}
		finally {
			locks.endIndependentCall();
		}
	}

	/**
	 * Proceed inside a transaction. If the transaction keeps locks and cannot get another
	 * one, a second transaction may have taken the same locks in a different order. Then
	 * each waits for the other.
	 */
	private @Nullable Object proceedInside(TransactionLocks locks, MethodInvocation invocation) throws Throwable {
		try {
			return invocation.proceed();
		}
		catch (LockNotAcquiredException ex) {
			if (locks.areKept() && !(ex instanceof ConnectionPoolStallException || ex instanceof DuplicateCallException)
					&& this.warnings.isFirst("lock order")) {
				logger
					.warn(("Lock '%s' was not acquired in a transaction that keeps other locks until it has completed. "
							+ "If another transaction takes the same locks in a different order, both wait for each other. "
							+ "Take these locks together, with one @DistributedLock around the transaction. "
							+ "This is reported once.")
						.formatted(LockException.printable(ex.getKey())));
			}
			throw ex;
		}
	}

	@Override
	public void beforeAcquire(LockSpec spec) {
		if (spec.isFenced()) {
			// Refuses the call before it waits
			this.fences.forLock(spec.key());
		}
		if (TransactionSynchronizationManager.getResourceMap().isEmpty()) {
			// Only a connection or session of the thread can hold old data
			return;
		}
		if (this.contexts != null && !isTransactionBound() && LockLease.current().isEmpty()) {
			this.contexts.beforeWait((source) -> this.pools != null && this.pools.isWatched(source));
		}
		boolean transactional = isTransactionOpen();
		if (!transactional || !TransactionLocks.current().isInIndependentCall()) {
			this.staleReads.check(spec, invocation(), transactional);
		}
	}

	@Override
	public @Nullable Runnable fence(LockLease lease, BooleanSupplier applies) {
		MethodInvocation invocation = invocation();
		TransactionDefinition own = (invocation != null) ? this.ownTransactions.definition(invocation) : null;
		return this.fences.forLock(lease.key()).announce(lease, applies, own != null && own.isReadOnly());
	}

	@Override
	public void afterAcquire(Collection<LockSpec> specs) {
		if (this.contexts != null) {
			this.contexts.afterAcquire(new Acquisition(specs, invocation()),
					isTransactionOpen() && TransactionLocks.current().isInIndependentCall());
		}
	}

	@Override
	public @Nullable Runnable beginLockedCode(Collection<LockSpec> specs, boolean acquired) {
		if (this.contexts == null || TransactionSynchronizationManager.getResourceMap().isEmpty()) {
			return null;
		}
		TransactionLocks transaction = isTransactionOpen() ? TransactionLocks.current() : null;
		if (transaction != null && transaction.isInIndependentCall()) {
			return null;
		}
		LockedSection section = LockedSection.current();
		boolean underOtherLock = (transaction != null && transaction.areKept())
				|| (section != null && !section.isOutermost());
		return this.contexts.beginLockedCode(new Acquisition(specs, invocation()), acquired, underOtherLock,
				() -> this.staleReads.hasSnapshot(transaction != null));
	}

	/**
	 * Return the call of the annotated method whose locks the thread is acquiring, if
	 * any.
	 */
	private static @Nullable MethodInvocation invocation() {
		LockedSection section = LockedSection.current();
		return (section != null) ? section.invocation() : null;
	}

	/**
	 * Return the listener that watches the pool of a transaction manager, or null if the
	 * pool is unknown.
	 */
	@Nullable TransactionExecutionListener watchPool(Object manager) {
		return (this.pools != null) ? this.pools.watch(manager) : null;
	}

	@Override
	public @Nullable HeldConnection heldConnection() {
		return (this.pools != null) ? this.pools.held(isTransactionBound()) : null;
	}

	@Override
	public @Nullable ConnectionPool neededPool() {
		MethodInvocation invocation = invocation();
		if (this.pools == null || invocation == null
				|| !this.ownTransactions.beginsTransaction(invocation, isTransactionBound())) {
			return null;
		}
		// With open-in-view, the transaction uses the connection of the request
		return (isTransactionBound() || heldConnection() == null) ? this.pools.only() : null;
	}

	@Override
	public Runnable watch(MethodInvocation invocation, OnceCall call) {
		return ThreadCommits.watch(invocation, call, this.ownTransactions);
	}

	@Override
	public boolean postponeRelease(Runnable release) {
		return isTransactionOpen() && TransactionLocks.current().keep(release);
	}

	@Override
	public void onRollback(Runnable action) {
		TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

			private final IdentityHashMap<Object, Boolean> laterSavepoints = new IdentityHashMap<>();

			@Override
			public void savepoint(Object savepoint) {
				this.laterSavepoints.put(savepoint, true);
			}

			@Override
			public void savepointRollback(Object savepoint) {
				if (!this.laterSavepoints.containsKey(savepoint)) {
					action.run();
				}
			}

			@Override
			public void afterCompletion(int status) {
				// After an unknown outcome, the caller gets an exception, too
				if (status != STATUS_COMMITTED) {
					action.run();
				}
			}

		});
	}

	/**
	 * Return whether the thread has a transaction that can keep locks. A completed
	 * transaction cannot, as it accepts no synchronizations.
	 */
	static boolean isTransactionOpen() {
		return TransactionSynchronizationManager.isActualTransactionActive()
				&& TransactionSynchronizationManager.isSynchronizationActive();
	}

	/**
	 * Return whether the thread has the resources of a transaction, even of one that has
	 * completed and calls its listeners. They belong to its persistence context.
	 */
	private static boolean isTransactionBound() {
		return TransactionSynchronizationManager.isActualTransactionActive()
				|| TransactionSynchronizationManager.isSynchronizationActive();
	}

}
