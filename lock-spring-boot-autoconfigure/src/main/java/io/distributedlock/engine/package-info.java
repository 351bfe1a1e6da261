/**
 * The life of a lock in this JVM: waiting, leases, renewal and reentrancy. The engine
 * works on any {@code LockStore}, and knows no Redis.
 * <p>
 * <b>Where to begin.</b> {@code LockTemplate} is the public entry. Its
 * {@code EngineLifecycle} creates a {@code LockEngine} for each run from start to stop,
 * and the engine connects five parts. Each part uses only those after it:
 * <ol>
 * <li>{@code WaitManager}: how callers wait, and how a wait ends.
 * <li>{@code LeaseManager}: what holders do, up to the release.
 * <li>{@code LeaseWatch}: how leases are renewed and lost.
 * <li>{@code QueueRegistry}: the waiters and holders of each lock in this JVM.
 * <li>{@code ContenderManager}: how the store is asked for a lock.
 * </ol>
 * <p>
 * <b>A plain call</b> passes through them like this:
 * <ol>
 * <li>{@code BlockingAcquisitions} asks {@code Reentrancy} whether the thread already has
 * the lock among its {@code ThreadLeases}. A caller that does not block skips this step,
 * and gets a {@code WaitingFuture}.
 * <li>{@code WaitManager} puts a {@code Waiter} into the {@code LocalQueue} of the lock. The
 * first waiter gets a {@code Contender}, which requests the lock for the whole queue.
 * <li>The grant of the store becomes a {@code HeldLease}. The caller uses it through a
 * {@code LeaseHandle}, and {@code LeaseWatch} renews it on the timer.
 * <li>On the release, {@code LeaseManager} passes the lease on to the next waiter, or returns
 * the lock to the store.
 * </ol>
 * <p>
 * <b>Only other calls need the rest:</b>
 * <ul>
 * <li>{@code OverdueWaits} ends a wait whose time is over. {@code Refusals} and
 * {@code HeapLimits} turn callers away when too many wait.
 * <li>{@code FreeLocks} requests many locks in one round trip.
 * <li>{@code LockTokenManager} turns a lease into a lock token, and each use of it into a
 * lease.
 * <li>When the store is slow or down, a {@code Backlog} holds requests back,
 * {@code BackgroundReleases} repeats releases, and {@code StoreHealth} tells an outage
 * from a short failure.
 * <li>A {@code Loss} says why a lease ended early. {@code ThreadTasks} keeps a lease that
 * a task has left behind from troubling the next task of its thread.
 * <li>{@code LastHolders} decides what a stop does about leases that are still in use.
 * </ul>
 * <p>
 * <b>Other features plug in</b> through four interfaces. A {@code LockListener} is told
 * of each step, for meters, traces and events. {@code TransactionHooks} and
 * {@code PendingWrites} can delay a release. A {@code WaitWatcher} meets the callers that
 * have to wait, and may change their order or end their wait: {@code Watchers} calls it,
 * and {@code EngineView} is all that it sees of the engine.
 * <p>
 * <b>Threads.</b> The engine has one timer thread, and none for a lock. Replies arrive on
 * threads of the store. Neither may block, so the futures of callers complete on a pool.
 * A queue is changed under its monitor, and commands are sent after the change. Several
 * threads may want to end one wait; the first to claim the {@code Waiter} decides.
 */
@NullMarked
package io.distributedlock.engine;

import org.jspecify.annotations.NullMarked;
