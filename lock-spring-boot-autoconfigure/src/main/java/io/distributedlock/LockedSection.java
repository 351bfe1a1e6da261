package io.distributedlock;

import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.Supplier;

import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * The record of the call that acquires locks on the current thread. It tells the engine
 * and the transaction what a {@link LockSpec} does not: which method is called, how the
 * locks will be released, and whether more of them follow.
 * <p>
 * The record is bound to the thread because each call must go through
 * {@link LockOperations}, which applications decorate. It is bound only until the call
 * has its locks, so the locks that the locked code takes have records of their own.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class LockedSection {

	private static final ThreadLocal<@Nullable LockedSection> CURRENT = new ThreadLocal<>();

	private final Origin origin;

	private final @Nullable MethodInvocation invocation;

	private final boolean outermost;

	private final boolean several;

	private @Nullable Object result;

	private @Nullable Runnable resultCheck;

	private LockedSection(Origin origin, @Nullable MethodInvocation invocation, boolean outermost, boolean several) {
		this.origin = origin;
		this.invocation = invocation;
		this.outermost = outermost;
		this.several = several;
	}

	/**
	 * Describe a call of an annotated method.
	 * @param invocation the call
	 * @return its record
	 */
	public static LockedSection of(MethodInvocation invocation) {
		return new LockedSection(Origin.SCOPED, invocation, ThreadBoundLease.innermost() == null, false);
	}

	/**
	 * Describe a call that has no annotation.
	 * @param origin the kind of caller
	 * @return its record
	 */
	public static LockedSection of(Origin origin) {
		return new LockedSection(origin, null, ThreadBoundLease.innermost() == null, false);
	}

	/**
	 * Return the call that is acquiring locks on the current thread.
	 * @return its record, or null if there is none
	 */
	public static @Nullable LockedSection current() {
		return CURRENT.get();
	}

	/**
	 * Describe the same call while it acquires several locks together.
	 * @return its record
	 */
	public LockedSection withSeveralLocks() {
		return new LockedSection(this.origin, this.invocation, this.outermost, true);
	}

	/**
	 * Acquire the locks of this call, with this record bound to the thread.
	 * @param <T> the type of the leases
	 * @param acquisition acquires the locks
	 * @return its result
	 */
	public <T extends @Nullable Object> T acquire(Supplier<T> acquisition) {
		LockedSection outer = CURRENT.get();
		CURRENT.set(this);
		try {
			return acquisition.get();
		}
		finally {
			CURRENT.set(outer);
		}
	}

	public Origin origin() {
		return this.origin;
	}

	/**
	 * Return the call of the annotated method.
	 * @return the call, or null if the locks do not come from an annotation
	 */
	public @Nullable MethodInvocation invocation() {
		return this.invocation;
	}

	/**
	 * Return whether the annotated method returns a future, and so may work on other
	 * threads.
	 * @return false if it does not, or if there is no such method
	 */
	public boolean returnsFuture() {
		Class<?> type = (this.invocation != null) ? this.invocation.getMethod().getReturnType() : void.class;
		return Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type);
	}

	/**
	 * Return what the locked code has returned.
	 * @return the result, or null if there is none so far or the library does not see it
	 */
	public @Nullable Object result() {
		return this.result;
	}

	/**
	 * Record that the locked code has returned. The caller must release the locks even if
	 * this fails.
	 * @param result what the code has returned
	 * @throws RuntimeException if the call must fail after all
	 */
	public void setResult(@Nullable Object result) {
		this.result = result;
		if (this.resultCheck != null) {
			this.resultCheck.run();
		}
	}

	/**
	 * Add something to check when the locked code has returned.
	 * @param check may throw an exception for the caller
	 */
	public void addResultCheck(Runnable check) {
		Runnable earlier = this.resultCheck;
		this.resultCheck = (earlier != null) ? () -> {
			earlier.run();
			check.run();
		} : check;
	}

	/**
	 * Return whether the thread held no lock before this call.
	 * @return whether these are its first locks
	 */
	public boolean isOutermost() {
		return this.outermost;
	}

	/**
	 * Return whether the call acquires several locks together.
	 * @return false if the locked code begins after one lock
	 */
	public boolean hasSeveralLocks() {
		return this.several;
	}

	/**
	 * The kinds of callers, which differ in how they release their locks.
	 */
	public enum Origin {

		/**
		 * An annotation or {@link LockOperations#execute}: the library releases the
		 * locks.
		 */
		SCOPED,

		/**
		 * The caller gets a lease, which it may release, detach or leave to expire.
		 */
		LEASE,

		/**
		 * The caller has a {@link java.util.concurrent.locks.Lock}, and sees no lease.
		 */
		JDK_LOCK,

		/**
		 * The caller has a lock of ShedLock, and sees no lease.
		 */
		SHEDLOCK

	}

}
