package io.distributedlock.once;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.CallSteps;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.InternalApi;
import io.distributedlock.LockLease;
import io.distributedlock.once.OnceFor.Mark;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * One call of a method with {@code onceFor}. It looks for its marks before it requests
 * its locks and again when it has them, and leaves its marks if it succeeds.
 * <p>
 * Success takes two events if the call is part of its caller's transaction: the
 * {@link #finish end} of the method, and the {@link #callerCompleted commit}. They come
 * in any order and on any threads. Each keeps the locks until its stage has completed, so
 * the marks are there before the next holder looks. If they are not stored by then, the
 * {@link MarkWriter} keeps the locks.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class OnceCall implements CallSteps {

	private final Marks store;

	private final List<Mark> marks;

	private final Looks looks;

	private final Map<String, LockLease> leases = new HashMap<>();

	/**
	 * Whether the method has begun, and its outcome is open.
	 */
	private boolean open;

	private boolean returned;

	private boolean awaitsCaller;

	private boolean committed;

	private boolean rolledBack;

	/**
	 * Create a call.
	 * @param store the marks of the application
	 * @param marks the marks of this call, at least one
	 */
	public OnceCall(Marks store, List<Mark> marks) {
		this.store = store;
		this.marks = marks;
		this.looks = store.looks(marks);
	}

	/**
	 * Refuse a duplicate before it requests its locks. If it held them even for a moment,
	 * callers that do not wait would skip their work.
	 * @return a stage that fails only with a {@link DuplicateCallException}
	 */
	@Override
	public CompletableFuture<Void> prepare() {
		return this.looks.beforeLock();
	}

	/**
	 * Refuse a duplicate that has its locks.
	 * @param leases the leases of the call
	 * @return a stage that fails with a {@link DuplicateCallException}, or with the
	 * failure of the store
	 */
	@Override
	public CompletableFuture<Void> claim(List<LockLease> leases) {
		leases.forEach((lease) -> this.leases.put(lease.key(), lease));
		return this.looks.underLock(this.leases);
	}

	/**
	 * Take the step {@link #claim} on the thread of a blocking caller, whose retries the
	 * thread guard or an interrupt may end.
	 * @param leases the leases of the call
	 */
	public void claimOnThread(List<LockLease> leases) {
		leases.forEach((lease) -> this.leases.put(lease.key(), lease));
		this.looks.underLockOnThread(this.leases);
	}

	/**
	 * Record that the method begins.
	 */
	public synchronized void begin() {
		this.open = true;
	}

	/**
	 * Record that the method begins on the current thread, and watch its transactions.
	 * @param invocation the call
	 * @return must be run on this thread when the method has returned or thrown
	 */
	public Runnable beginOnThread(MethodInvocation invocation) {
		begin();
		return this.store.commits().watch(invocation, this);
	}

	/**
	 * Record that the method has returned to its caller, which may call it again under
	 * the same lease before the outcome is known.
	 */
	public synchronized void expectSuccess() {
		if (this.open) {
			this.store.expect(this.marks, this.leases);
		}
	}

	/**
	 * Record the end of the transaction that spans the whole method. A rollback fails the
	 * call even without an exception. If advice inside the lock repeats the method, the
	 * last attempt counts.
	 * @param committed whether it has committed
	 */
	public synchronized void ownCompleted(boolean committed) {
		this.committed = committed;
		this.rolledBack = !committed;
		// A transaction of its own proves that the method has suspended that of the
		// caller, so the caller's commit no longer matters
		this.awaitsCaller = false;
	}

	/**
	 * Record that the work of the method is part of its caller's transaction.
	 * {@link #callerCompleted} must follow.
	 */
	public synchronized void joinCaller() {
		this.awaitsCaller = true;
	}

	/**
	 * Record the end of the caller's transaction.
	 * @param committed whether it has committed the work of the method
	 * @return a stage that does not fail. The locks must be kept until it completes
	 */
	public CompletableFuture<Void> callerCompleted(boolean committed) {
		boolean succeeded;
		synchronized (this) {
			this.awaitsCaller = false;
			succeeded = decide(committed);
		}
		return markIf(succeeded);
	}

	/**
	 * Record the end of the method, or of its future or publisher. Does nothing if it has
	 * not begun.
	 * @param exception its exception, or null
	 * @return a stage that does not fail. The locks must be kept until it completes
	 */
	@Override
	public CompletableFuture<Void> finish(@Nullable Throwable exception) {
		return end(exception == null);
	}

	private CompletableFuture<Void> end(boolean normally) {
		boolean succeeded;
		synchronized (this) {
			this.returned = true;
			succeeded = decide(normally && !this.rolledBack);
			expectSuccess();
		}
		return markIf(succeeded);
	}

	/**
	 * Record that the subscriber has cancelled, after the transactions of the method have
	 * completed. The call has succeeded if its own transaction has committed anyway.
	 * @return a stage that does not fail. The locks must be kept until it completes
	 */
	@Override
	public CompletableFuture<Void> cancelled() {
		this.looks.cancel();
		boolean done;
		synchronized (this) {
			done = this.committed;
		}
		return end(done);
	}

	/**
	 * Close the call if an event has failed or was the last one.
	 * @return whether the call has succeeded with this event
	 */
	private boolean decide(boolean good) {
		if (!this.open || (good && (!this.returned || this.awaitsCaller))) {
			return false;
		}
		this.open = false;
		if (!good) {
			this.store.forget(this.marks, this.leases);
		}
		return good;
	}

	private CompletableFuture<Void> markIf(boolean succeeded) {
		return succeeded
				? this.store.writer()
					.write(this.marks, this.leases)
					.thenRun(() -> this.store.forget(this.marks, this.leases))
				: CompletableFuture.completedFuture(null);
	}

}
