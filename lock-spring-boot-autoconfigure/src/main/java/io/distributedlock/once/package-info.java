/**
 * Refuses the duplicates of a call that has succeeded. Such a call leaves a <em>mark</em>
 * for each of its keys, and later calls look for these marks.
 * <p>
 * A mark is an ordinary lock with a key of its own, which is left to expire. It is
 * written as a {@linkplain io.distributedlock.LockOperations#throttleAsync throttle}
 * whose period is that of {@code onceFor}, and it is never released. So every store has
 * marks.
 *
 * <h2>The life of a call</h2> {@link io.distributedlock.once.OnceFor} stands for the
 * attribute of one annotation, and names the mark of each key. The interceptor creates a
 * {@link io.distributedlock.once.OnceCall} for each call, and leads it through these
 * steps:
 * <ol>
 * <li><b>Prepare.</b> The first of its {@code Looks} for the marks comes before the locks
 * are requested, so that a duplicate neither waits for a lock nor holds one. If this look
 * fails, the call goes on.
 * <li><b>Claim.</b> The second look is under the locks, and decides. One script cannot
 * both look and acquire, because a mark and its lock are in different slots of a Cluster.
 * While the store is unavailable, the look is repeated for the rest of the wait time. The
 * store must then confirm the leases, too.
 * <li><b>Run.</b> The call has succeeded when the method has returned and its
 * transaction, or that of its caller, has committed. A
 * {@link io.distributedlock.once.CommitWatch} reports how these transactions end.
 * <li><b>Finish.</b> {@code MarkWriter} stores the marks before the locks are released.
 * If the store fails, it keeps the locks and tries again in the background. It warns of a
 * success that it gives up, at the latest when the application context closes.
 * </ol>
 */
@NullMarked
package io.distributedlock.once;

import org.jspecify.annotations.NullMarked;
