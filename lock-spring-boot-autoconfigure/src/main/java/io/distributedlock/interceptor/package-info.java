/**
 * Reads {@code @DistributedLock} annotations, and refuses those that are invalid in
 * themselves. {@code LockedMethodRegistry} and {@code LockAnnotationParser} describe each
 * method as a {@code LockedMethod}, and {@code LockAdvisor} adds the interceptor to its
 * bean. A {@code FallbackMethod} is called past the proxy, and a
 * {@code FallbackInvocation} gives it its own transaction.
 * <p>
 * The package {@code call} runs the calls, and {@code key} computes their keys. Neither
 * depends on this package. The checks that need to see the beans are in {@code check}.
 */
@NullMarked
package io.distributedlock.interceptor;

import org.jspecify.annotations.NullMarked;
