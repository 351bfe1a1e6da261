/**
 * Lets the database refuse the commit of a former holder. Each lock has one row, which
 * names its latest holder.
 * <ol>
 * <li>A new holder <i>announces</i> itself: it writes a random number into the row, in a
 * statement that commits at once, before the locked code reads anything. The keys of one
 * call share that statement.
 * <li>Right before each commit, its transaction <i>checks</i> that the row still has this
 * number, and locks the row until the commit.
 * </ol>
 * So no other holder announces itself between the announcement and the commit of a
 * transaction that succeeds. This depends on no clock, no fencing token and no store.
 * <p>
 * In a cluster with several writable nodes, a row lock is local to its node. There, the
 * transaction also changes the row, as {@code ClusterWrite} explains.
 * <p>
 * The row also has the fencing token, because a holder might pause before it announces
 * itself, lose its lock, and then displace its successor. So a holder that finds a higher
 * fencing token asks the store whether it still has the lock. The higher number alone
 * proves nothing, as fencing tokens can restart lower after the store has lost its data.
 * Only a lock token is refused for it, because a snapshot of the store can bring back one
 * that has ended. So if the store confirms two holders, or has lost its fencing tokens,
 * the one that reaches the database last may commit, even if it had the lock first.
 * <p>
 * Begin with {@code FenceRegistry}.
 */
@NullMarked
package io.distributedlock.transaction.fence;

import org.jspecify.annotations.NullMarked;
