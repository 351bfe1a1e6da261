/**
 * Refuses the duplicates of a call that has succeeded. Such a call leaves a mark for each
 * key before it releases its locks, and the next holder looks for these marks. A mark is
 * an ordinary lock that is left to expire, so every store has them. Begin with
 * {@link io.distributedlock.once.OnceCall}.
 */
@NullMarked
package io.distributedlock.once;

import org.jspecify.annotations.NullMarked;
