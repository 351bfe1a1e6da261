package io.distributedlock.engine;

import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;

import io.distributedlock.LockedSection.Origin;
import io.distributedlock.watch.Holding;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link HeldLease} that counts its entries and ties it to a thread.
 * <p>
 * A thread that acquires the same lock again gets another entry into the lease. The lease
 * belongs to the thread while one of its entries is attached to the thread, and otherwise
 * to no thread.
 */
abstract class ReentrantLease implements Holding {

	private static final AtomicIntegerFieldUpdater<ReentrantLease> ENTRIES = AtomicIntegerFieldUpdater
		.newUpdater(ReentrantLease.class, "entries");

	private static final AtomicIntegerFieldUpdater<ReentrantLease> ATTACHED = AtomicIntegerFieldUpdater
		.newUpdater(ReentrantLease.class, "attached");

	private static final AtomicIntegerFieldUpdater<ReentrantLease> LEFT_BEHIND = AtomicIntegerFieldUpdater
		.newUpdater(ReentrantLease.class, "leftBehind");

	private volatile @Nullable Thread thread;

	private volatile Origin origin = Origin.SCOPED;

	/**
	 * Whether the locked code may continue on other threads than that of the lease.
	 */
	private volatile boolean asynchronous;

	private volatile int entries = 1;

	/**
	 * How many of the entries are attached to the thread.
	 */
	private volatile int attached;

	/**
	 * How many of the attached entries belong to earlier tasks of the thread.
	 */
	private volatile int leftBehind;

	/**
	 * Whether a transaction postpones the release of one of the attached entries.
	 */
	private volatile boolean releasePostponed;

	/**
	 * Whether there was more than one entry. The field need not be volatile, because it
	 * is written before {@link #entries} changes and read afterwards.
	 */
	private boolean enteredAgain;

	/**
	 * Attach the first entry to a thread, before other threads can find the lease.
	 * @param owner the thread, or null if the lease belongs to none
	 */
	void attachTo(@Nullable Thread owner) {
		this.thread = owner;
		this.attached = (owner != null) ? 1 : 0;
	}

	/**
	 * Return the kind of caller that acquired the lease on its thread.
	 */
	Origin origin() {
		return this.origin;
	}

	void setOrigin(Origin origin) {
		this.origin = origin;
	}

	void markAsynchronous() {
		this.asynchronous = true;
	}

	/**
	 * Return whether all locked code has run on the current thread.
	 */
	boolean isConfinedToCurrentThread() {
		return this.thread == Thread.currentThread() && !this.asynchronous;
	}

	/**
	 * Add an entry that is attached to the thread.
	 * @return false if other threads have released the last entry, or detached the lease
	 * from the thread
	 */
	boolean enter() {
		if (!incrementUnlessZero(ATTACHED)) {
			return false;
		}
		this.enteredAgain = true;
		return incrementUnlessZero(ENTRIES);
	}

	/**
	 * Add an entry that belongs to no thread.
	 * @return false if the last entry has been released
	 */
	boolean enterDetached() {
		return incrementUnlessZero(ENTRIES);
	}

	private boolean incrementUnlessZero(AtomicIntegerFieldUpdater<ReentrantLease> count) {
		return count.getAndUpdate(this, (current) -> (current > 0) ? current + 1 : 0) > 0;
	}

	/**
	 * Set whether the release of one of the attached entries is postponed.
	 */
	void setReleasePostponed(boolean postponed) {
		this.releasePostponed = postponed;
	}

	/**
	 * Return whether the present task of the thread has one entry only.
	 */
	boolean isAttachedOnce() {
		return this.attached - this.leftBehind == 1;
	}

	/**
	 * Return whether the thread has an entry that it has not released.
	 */
	boolean isInUse() {
		return this.attached > (this.releasePostponed ? 1 : 0);
	}

	/**
	 * Return whether an entry belongs to no thread, as that of a running future does.
	 */
	boolean hasDetachedEntry() {
		return this.entries > this.attached;
	}

	void countLeftBehind(int change) {
		LEFT_BEHIND.addAndGet(this, change);
	}

	/**
	 * Return whether only earlier tasks of the thread have entries. The end of the lease
	 * does not concern its present task then.
	 */
	boolean isLeftBehind() {
		return this.leftBehind > 0 && this.leftBehind >= this.attached;
	}

	@Override
	public @Nullable Thread thread() {
		return this.thread;
	}

	@Override
	public @Nullable Thread threadAtWork() {
		return isEntered() ? this.thread : null;
	}

	/**
	 * Detach an entry from the thread. With the last one, the lease belongs to no thread.
	 * @return whether it was the last
	 */
	boolean detach() {
		if (ATTACHED.decrementAndGet(this) > 0) {
			return false;
		}
		this.thread = null;
		return true;
	}

	/**
	 * Return whether the thread that acquired the lease may enter it again.
	 */
	boolean isAttached() {
		return this.attached > 0;
	}

	/**
	 * Return whether there are entries left. A lease that ended with some left was lost,
	 * or was released because the engine stopped.
	 */
	boolean isEntered() {
		return this.entries > 0;
	}

	boolean hasOtherEntries() {
		return this.entries > 1;
	}

	/**
	 * Remove one entry.
	 * @return whether it was the last
	 */
	boolean leave() {
		return ENTRIES.decrementAndGet(this) == 0;
	}

	/**
	 * Return whether there was more than one entry. If so, the lease may have been used
	 * even though its last entry is discarded unused.
	 */
	boolean wasEnteredAgain() {
		return this.enteredAgain;
	}

	/**
	 * Return whether the thread of the lease has ended without releasing it.
	 */
	boolean isOrphaned() {
		Thread owner = this.thread;
		return owner != null && !owner.isAlive();
	}

}
