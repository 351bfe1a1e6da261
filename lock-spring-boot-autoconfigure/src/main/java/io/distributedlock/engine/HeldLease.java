package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;

import io.distributedlock.KeySpellings;
import io.distributedlock.LockException;
import io.distributedlock.LockedSection.Origin;
import io.distributedlock.internal.LossReactions;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import io.distributedlock.watch.Holding;
import org.jspecify.annotations.Nullable;

/**
 * The state of a lease. {@link LeaseManager} extend and release it, and the {@link LeaseWatch}
 * renews it.
 * <p>
 * A thread that acquires the same lock again gets another entry into the lease. The lease
 * belongs to the thread while one of its entries is attached to the thread, and otherwise
 * to no thread.
 * <p>
 * Validity counts from the sending of a command, not from its answer, as the store may
 * have started the lease at any moment between them.
 * <p>
 * There may be hundreds of thousands of leases, so this uses field updaters instead of
 * {@code Atomic…} objects.
 */
final class HeldLease implements LockHold, Holding {

	private static final AtomicIntegerFieldUpdater<HeldLease> STATE = AtomicIntegerFieldUpdater
		.newUpdater(HeldLease.class, "state");

	private static final AtomicIntegerFieldUpdater<HeldLease> ENTRIES = AtomicIntegerFieldUpdater
		.newUpdater(HeldLease.class, "entries");

	private static final AtomicIntegerFieldUpdater<HeldLease> ATTACHED = AtomicIntegerFieldUpdater
		.newUpdater(HeldLease.class, "attached");

	private static final AtomicIntegerFieldUpdater<HeldLease> LEFT_BEHIND = AtomicIntegerFieldUpdater
		.newUpdater(HeldLease.class, "leftBehind");

	private static final AtomicLongFieldUpdater<HeldLease> VALID_UNTIL = AtomicLongFieldUpdater
		.newUpdater(HeldLease.class, "validUntil");

	private static final AtomicReferenceFieldUpdater<HeldLease, @Nullable LossReactions> REACTIONS = AtomicReferenceFieldUpdater
		.newUpdater(HeldLease.class, LossReactions.class, "reactions");

	private static final AtomicIntegerFieldUpdater<HeldLease> TOLD = AtomicIntegerFieldUpdater
		.newUpdater(HeldLease.class, "told");

	private static final int HELD = 0;

	private static final int RELEASED = 1;

	private static final int LOST = 2;

	private static final long FIXED_DRIFT = Duration.ofMillis(2).toNanos();

	/**
	 * Leases are visited twice a second, so renewing still earlier would not let more of
	 * them share a command.
	 */
	private static final long MAX_SLACK = Duration.ofMillis(500).toNanos();

	private final QueueKey queueKey;

	private String name = "";

	private @Nullable String method;

	private @Nullable String traceId;

	private final LeaseRequest request;

	private final long fencingToken;

	/**
	 * How often the grant was passed on to reach this holder. Each holder needs one of
	 * its fencing tokens.
	 */
	private final byte timesPassed;

	/**
	 * The longest extension beyond the time to live that was requested, or null.
	 */
	private volatile @Nullable Duration extension;

	private volatile @Nullable Thread thread;

	private final HandOver handOver;

	private final long acquiredAt;

	private boolean reentrant;

	private boolean releasedAtStop;

	private volatile Origin origin = Origin.SCOPED;

	/**
	 * Whether the locked code may continue on other threads than that of the lease.
	 */
	private volatile boolean asynchronous;

	/**
	 * Written before {@link #state} changes, read after it has.
	 */
	private @Nullable Loss loss;

	private volatile int state = HELD;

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
	 * Whether the store keeps the lock after the release, for the rest of its shortest
	 * hold.
	 */
	private volatile boolean keptInStore;

	/**
	 * What the listeners know: nothing (0), the beginning (1) or the end (2).
	 */
	@SuppressWarnings("UnusedVariable") // read and written by TOLD
	private volatile int told;

	/**
	 * Whether there was more than one entry. Written before {@link #entries} changes,
	 * read after it has.
	 */
	private boolean enteredAgain;

	private volatile boolean renewing;

	private volatile long validUntil;

	private volatile long nextRenewal;

	/**
	 * End of the time set by {@link LeaseManager#keepFor}. The store keeps the lock until then,
	 * even if it is released earlier.
	 */
	private volatile long keptUntil;

	private volatile boolean passingForbidden;

	/**
	 * Whether the store was asked to give the lock to a lock token. It is then no loss
	 * that the owner does not hold the lock.
	 */
	private volatile boolean transferred;

	/**
	 * The contender of this lease, if it has got an answer while the lease was ending.
	 */
	private volatile @Nullable Contender answeredLate;

	private boolean auxiliary;

	/**
	 * The key under which earlier versions look for a lock token of this lease.
	 */
	private String storedKey = "";

	/**
	 * The lease of the next thread, to which this one was passed on.
	 */
	private volatile @Nullable HeldLease next;

	private volatile @Nullable LossReactions reactions;

	private volatile int renewals;

	/**
	 * The clock's gap count when the store last confirmed the lease after a gap, or zero.
	 */
	private volatile short confirmedAfterGaps;

	/**
	 * Create the lease that the store has granted. It has no {@link #giveTo holder} yet.
	 * @param fencingToken the first fencing token of the grant
	 * @param sentAt when the request that began the lease was sent
	 */
	HeldLease(Contender winner, long fencingToken, long sentAt, long now) {
		this(winner.queueKey(), winner.request(), winner.isQueued() ? HandOver.REMOTE : HandOver.NONE, fencingToken,
				sentAt, now);
	}

	HeldLease(QueueKey queueKey, LeaseRequest request, HandOver handOver, long fencingToken, long sentAt, long now) {
		this.queueKey = queueKey;
		this.request = request;
		this.fencingToken = fencingToken;
		this.timesPassed = 0;
		this.handOver = handOver;
		this.acquiredAt = now;
		this.renewing = isToBeRenewed();
		this.validUntil = endOfValidity(sentAt, ttl());
		this.nextRenewal = sentAt + renewalInterval();
		this.keptUntil = now;
	}

	private HeldLease(HeldLease from, long now) {
		this.queueKey = from.queueKey;
		this.request = from.request;
		this.fencingToken = from.fencingToken + 1;
		this.timesPassed = (byte) (from.timesPassed + 1);
		this.handOver = HandOver.LOCAL;
		this.acquiredAt = now;
		this.renewing = isToBeRenewed();
		this.validUntil = from.validUntil;
		this.nextRenewal = from.nextRenewal;
		this.keptUntil = now;
	}

	/**
	 * Make a waiter the holder. Its {@link LocalQueue} calls this once, before other
	 * threads can find the lease there.
	 */
	void giveTo(Waiter waiter) {
		this.name = waiter.name();
		this.method = waiter.spec().method();
		this.traceId = waiter.traceId();
		this.reentrant = waiter.spec().isReentrant();
		this.auxiliary = waiter.spec().isAuxiliary();
		this.storedKey = KeySpellings.asStored(waiter.spec()).key();
		this.releasedAtStop = waiter.spec().isReleaseAtStop();
		this.thread = waiter.thread();
		this.attached = (waiter.thread() != null) ? 1 : 0;
		waiter.setLease(this);
	}

	/**
	 * Return whether this lease can be renewed at all.
	 */
	private boolean isToBeRenewed() {
		Duration maxHold = this.queueKey.maxHold();
		return this.queueKey.renew() && (maxHold == null || maxHold.compareTo(ttl()) > 0);
	}

	/**
	 * Return until when a lease may be trusted. Clocks may drift by 1 % of the time to
	 * live and 2 ms, as in the description of Redlock in the Redis documentation.
	 */
	static long endOfValidity(long sentAt, Duration ttl) {
		long nanos = ttl.toNanos();
		return sentAt + nanos - drift(nanos);
	}

	private static long drift(long ttl) {
		return ttl / 100 + FIXED_DRIFT;
	}

	QueueKey queueKey() {
		return this.queueKey;
	}

	@Override
	public String key() {
		return this.queueKey.key();
	}

	@Override
	public String name() {
		return this.name;
	}

	@Override
	public @Nullable String method() {
		return this.method;
	}

	@Override
	public @Nullable String traceId() {
		return this.traceId;
	}

	@Override
	public int permits() {
		return this.queueKey.permits();
	}

	@Override
	public String owner() {
		return this.request.owner();
	}

	Duration ttl() {
		return this.queueKey.ttl();
	}

	@Override
	public long fencingToken() {
		return this.fencingToken;
	}

	@Override
	public HandOver handOver() {
		return this.handOver;
	}

	@Override
	public long acquiredAt() {
		return this.acquiredAt;
	}

	boolean isHeld(long now) {
		return this.state == HELD && !isExpired(now);
	}

	/**
	 * Return whether this was released or declared lost.
	 */
	boolean hasEnded() {
		return this.state != HELD;
	}

	boolean isReleased() {
		return this.state == RELEASED;
	}

	/**
	 * Return whether the thread that holds it may enter it again.
	 */
	boolean isReentrant() {
		return this.reentrant;
	}

	boolean isReleasedAtStop() {
		return this.releasedAtStop;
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
	 * Describe the holder to a caller that does not get the lock.
	 */
	SeenHolder seen(long now) {
		return new SeenHolder(owner(), Duration.ofNanos(now - this.acquiredAt), now);
	}

	/**
	 * Return for how long the store has to keep the lock if this lease ends now. Not
	 * positive if it need not.
	 */
	long restOfMinHold(long now) {
		Duration minHold = this.queueKey.minHold();
		long kept = this.keptUntil - now;
		return (minHold != null) ? Math.max(this.acquiredAt + minHold.toNanos() - now, kept) : kept;
	}

	void keepUntil(long end) {
		this.keptUntil = end;
	}

	/**
	 * Return how much of the longest hold is left. Not positive if it is over.
	 */
	private long restOfMaxHold(Duration maxHold, long now) {
		return this.acquiredAt + maxHold.toNanos() - now;
	}

	/**
	 * Return whether the longest hold is over.
	 */
	boolean isHeldTooLong(long now) {
		Duration maxHold = this.queueKey.maxHold();
		return maxHold != null && restOfMaxHold(maxHold, now) <= drift(ttl().toNanos());
	}

	/**
	 * Return whether this lease can be extended to the given time from now.
	 */
	boolean isExtensibleTo(Duration time, long now) {
		Duration maxHold = this.queueKey.maxHold();
		return maxHold == null || time.toNanos() <= restOfMaxHold(maxHold, now);
	}

	@Override
	public Duration remainingValidity(long now) {
		return isHeld(now) ? Duration.ofNanos(this.validUntil - now) : Duration.ZERO;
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

	private boolean incrementUnlessZero(AtomicIntegerFieldUpdater<HeldLease> count) {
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

	@Nullable Contender answeredLate() {
		return this.answeredLate;
	}

	void setAnsweredLate(Contender contender) {
		this.answeredLate = contender;
	}

	boolean isTransferred() {
		return this.transferred;
	}

	void setTransferred(boolean transferred) {
		this.transferred = transferred;
	}

	/**
	 * Remove one entry.
	 * @return whether it was the last
	 */
	boolean leave() {
		return ENTRIES.decrementAndGet(this) == 0;
	}

	/**
	 * Return whether there was more than one entry. The last one does not know what was
	 * done under the others.
	 */
	boolean wasEnteredAgain() {
		return this.enteredAgain;
	}

	/**
	 * End the lease on purpose, unless it has ended.
	 * @return whether it was held until now
	 */
	boolean markReleased() {
		return STATE.compareAndSet(this, HELD, RELEASED);
	}

	/**
	 * Record that the store keeps the lock for the rest of its shortest hold. Called
	 * before the store is told.
	 */
	void keepInStore() {
		this.keptInStore = true;
	}

	boolean isKeptInStore() {
		return this.keptInStore;
	}

	/**
	 * Mark the lease as lost.
	 * @return whether it was held until now
	 */
	boolean markLost(Loss cause) {
		if (this.transferred) {
			return false;
		}
		if (this.state == HELD) {
			this.loss = cause;
		}
		return STATE.compareAndSet(this, HELD, LOST);
	}

	/**
	 * Return why the lease was declared lost, or null if it was not.
	 */
	@Nullable Loss loss() {
		return (this.state == LOST) ? this.loss : null;
	}

	/**
	 * Run an action when this lease is lost, or now if it has been lost.
	 */
	void react(LeaseHandle handle, Runnable action) {
		LossReactions all = this.reactions;
		if (all == null) {
			REACTIONS.compareAndSet(this, null, new LossReactions());
			react(handle, action);
		}
		else if (!all.add(handle, action)) {
			action.run();
		}
		else if (this.state == LOST) {
			all.run(this);
		}
	}

	void forgetReactions(LeaseHandle handle) {
		LossReactions all = this.reactions;
		if (all != null) {
			all.remove(handle);
		}
	}

	/**
	 * Run the actions for a loss, after {@link #markLost}.
	 */
	void reactToLoss() {
		LossReactions all = this.reactions;
		if (all != null) {
			all.run(this);
		}
	}

	/**
	 * Record that the listeners were told of the beginning.
	 * @return false if the lease has ended meanwhile, and the listeners must still be
	 * told of that
	 */
	boolean beginningIsTold() {
		return TOLD.compareAndSet(this, 0, 1);
	}

	/**
	 * Return whether to tell the listeners of the end. They are told once, and only if
	 * they know of the beginning.
	 */
	boolean endIsToBeTold() {
		return TOLD.getAndSet(this, 2) == 1;
	}

	/**
	 * Return whether a new lease may be entered: at least a quarter of its time to live
	 * is left.
	 */
	boolean isFitToEnter(long now) {
		return this.validUntil - now >= ttl().toNanos() / 4;
	}

	/**
	 * Return whether this lease can be passed on. The next thread needs a fencing token.
	 * As the store is not asked, most of the time to live must also be left, or half of
	 * it if the lease is renewed.
	 */
	boolean isFitToPass(long now) {
		long ttl = ttl().toNanos();
		long enough = isToBeRenewed() ? ttl / 2 : ttl - ttl / 10;
		return this.extension == null && !this.passingForbidden && this.timesPassed + 1 < LockStore.TOKENS_PER_GRANT
				&& this.validUntil - now >= enough;
	}

	boolean isAuxiliary() {
		return this.auxiliary;
	}

	String storedKey() {
		return this.storedKey;
	}

	void forbidPassing() {
		this.passingForbidden = true;
	}

	int timesPassed() {
		return this.timesPassed;
	}

	/**
	 * Record that the store is asked to extend this lease. A lease that may last longer
	 * than its time to live is not passed on, as the next thread did not ask for that.
	 */
	void extendsTo(Duration time) {
		if (time.compareTo(releaseRequest().ttl()) > 0) {
			this.extension = time;
		}
	}

	/**
	 * Create the lease of the next thread from the rest of this one.
	 */
	HeldLease passOn(long now) {
		HeldLease passed = new HeldLease(this, now);
		this.next = passed;
		return passed;
	}

	/**
	 * Return the latest lease of this owner: this one, or the last to which it was passed
	 * on.
	 */
	HeldLease latest() {
		HeldLease latest = this;
		for (HeldLease passed = this.next; passed != null; passed = passed.next) {
			latest = passed;
		}
		return latest;
	}

	/**
	 * Record that the store has renewed the lease. A late answer does not revive a lease
	 * whose validity has ended, as its holder may know of the loss.
	 * @param sentAt when the command was sent
	 * @param renewedFor the requested time to live
	 * @param now the current time
	 * @return whether the lease is held
	 */
	boolean confirm(long sentAt, Duration renewedFor, long now) {
		if (!isHeld(now)) {
			return false;
		}
		long end = endOfValidity(sentAt, renewedFor);
		VALID_UNTIL.accumulateAndGet(this, end, (current, given) -> (given - current > 0) ? given : current);
		return true;
	}

	/**
	 * Record a renewal, as {@link #confirm} does. A renewal for less than the time to
	 * live is the last one: the longest hold ends then.
	 */
	boolean confirmRenewal(long sentAt, Duration renewedFor, long now) {
		if (renewedFor.compareTo(ttl()) < 0) {
			this.renewing = false;
		}
		return confirm(sentAt, renewedFor, now);
	}

	/**
	 * Count a renewal. Called by one thread at a time.
	 */
	@SuppressWarnings("NonAtomicVolatileUpdate")
	void countRenewal() {
		this.renewals++;
	}

	int renewals() {
		return this.renewals;
	}

	boolean isExpired(long now) {
		return now - this.validUntil >= 0;
	}

	/**
	 * Return whether this lease can be trusted until its validity ends: this machine was
	 * not suspended since the lease began, or the store has confirmed the lease since.
	 */
	boolean isTrusted(LockClock clock) {
		return clock.hasRunSince(this.acquiredAt) || this.confirmedAfterGaps == (short) clock.gaps();
	}

	void confirmedAfterGaps(int gaps) {
		this.confirmedAfterGaps = (short) gaps;
	}

	boolean isRenewing() {
		return this.renewing;
	}

	/**
	 * Return whether to renew now.
	 */
	boolean isRenewalDue(long now) {
		return this.renewing && this.nextRenewal - now <= slack();
	}

	/**
	 * Return how much earlier than planned a renewal may be, to share a command with
	 * others.
	 */
	private long slack() {
		return Math.min(renewalInterval() / 4, MAX_SLACK);
	}

	/**
	 * Return the request that renews this lease, but not beyond its longest hold.
	 */
	LeaseRequest renewalRequest(long now) {
		Duration maxHold = this.queueKey.maxHold();
		if (maxHold == null || restOfMaxHold(maxHold, now) >= ttl().toNanos()) {
			return this.request;
		}
		long rest = Math.max(restOfMaxHold(maxHold, now), Duration.ofMillis(1).toNanos());
		return this.request.withTtl(Duration.ofNanos(rest));
	}

	/**
	 * Return the request that keeps the lock for the rest of its shortest hold.
	 */
	LeaseRequest keepRequest(long now) {
		return this.request.withTtl(Duration.ofNanos(Math.max(restOfMinHold(now), Duration.ofMillis(1).toNanos())));
	}

	/**
	 * Return the request that renews this lease only for as long as it is trusted anyway.
	 */
	LeaseRequest checkRequest(long now) {
		long rest = Math.max(this.validUntil - now, Duration.ofMillis(1).toNanos());
		return this.request.withTtl(Duration.ofNanos(rest));
	}

	/**
	 * Return the request that releases the lock, with the longest time to live that the
	 * store may have given it.
	 */
	LeaseRequest releaseRequest() {
		Duration longest = this.extension;
		return (longest != null) ? this.request.withTtl(longest) : this.request;
	}

	/**
	 * Return whether the thread of the lease has ended without releasing it.
	 */
	boolean isOrphaned() {
		Thread owner = this.thread;
		return owner != null && !owner.isAlive();
	}

	/**
	 * Let the lease end when its time to live is over.
	 */
	void stopRenewing() {
		this.renewing = false;
	}

	/**
	 * Plan the renewal after the one that is sent now. The schedule is absolute, so
	 * delays do not add up.
	 */
	void planNextRenewal(long now) {
		long next = this.nextRenewal + renewalInterval();
		this.nextRenewal = (next - now > 0) ? next : now + renewalInterval();
	}

	/**
	 * Plan to repeat a failed renewal after a twelfth to a sixth of the time to live, but
	 * after a second at most.
	 */
	void planRetry(long now) {
		this.nextRenewal = now + 2 * slack();
	}

	/**
	 * Return when this lease has to be renewed, or ends.
	 */
	long nextAction() {
		long end = this.validUntil;
		return (this.renewing && this.nextRenewal - end < 0) ? this.nextRenewal : end;
	}

	LockActivity.Hold describe(long now) {
		Thread holder = this.thread;
		return new LockActivity.Hold(key(), this.name, (holder != null) ? holder.getName() : null,
				Duration.ofNanos(now - this.acquiredAt), remainingValidity(now), this.fencingToken, this.renewals);
	}

	LeaseRequest request() {
		return this.request;
	}

	private long renewalInterval() {
		return ttl().toNanos() / 3;
	}

	@Override
	public String toString() {
		Thread owner = this.thread;
		return "'%s' (name '%s', fencing token %d, %s)".formatted(LockException.printable(key()), this.name,
				this.fencingToken,
				(owner != null) ? "thread '" + LockException.printable(owner.getName()) + "'" : "no thread");
	}

}
