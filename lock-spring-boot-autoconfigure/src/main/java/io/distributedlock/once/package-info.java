/**
 * Refuses the duplicates of a call that has succeeded. Such a call leaves a mark for each
 * key before it releases its locks, and the next holder looks for these marks. A mark is
 * an ordinary lock that is left to expire, so every store has them. Begin with
 * {@link io.distributedlock.once.OnceCall}.
 * <p>
 * The look under the lock decides. A call that has to wait also peeks without the lock,
 * so that a duplicate does not wait until its mark has expired. One script cannot look
 * and acquire, because a mark and its lock are in different slots of a Cluster.
 */
@NullMarked
package io.distributedlock.once;

import org.jspecify.annotations.NullMarked;
