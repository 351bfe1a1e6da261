/**
 * The life of a lock in this JVM: waiting, leases, renewal, reentrancy. Knows no Redis.
 * {@code LockEngine} has an overview of the parts.
 */
@NullMarked
package io.distributedlock.engine;

import org.jspecify.annotations.NullMarked;
