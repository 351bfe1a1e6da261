/**
 * Refuses the duplicates of a call that has succeeded. Such a call leaves a mark for each
 * key before it releases its locks, and the next holder looks for these marks. A mark is
 * an ordinary lock that is left to expire, so every store has them. Begin with
 * {@link io.distributedlock.once.OnceCall}.
 * <p>
 * A call looks for its marks twice. The look under the lock decides. The look before it
 * keeps a duplicate from waiting for a busy lock until its mark has expired. One script
 * cannot look and acquire, because a mark and its lock are in different slots of a
 * Cluster.
 */
@NullMarked
package io.distributedlock.once;

import org.jspecify.annotations.NullMarked;
