/**
 * Two deposits that both have the lock, with and without the fence.
 */
@NullMarked
package io.distributedlock.sample.wallet;

import org.jspecify.annotations.NullMarked;
