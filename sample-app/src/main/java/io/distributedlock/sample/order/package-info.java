/**
 * Orders, and two ways to pay each of them once: a check under the lock, and
 * {@code onceFor}.
 */
@NullMarked
package io.distributedlock.sample.order;

import org.jspecify.annotations.NullMarked;
