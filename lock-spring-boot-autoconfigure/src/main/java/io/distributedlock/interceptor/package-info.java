/**
 * Reads and checks {@code @DistributedLock} annotations. {@code LockedMethodRegistry} and
 * {@code LockAnnotationParser} describe each method as a {@code LockedMethod}, and
 * {@code LockAdvisor} adds the interceptor to its bean. At the end of startup,
 * {@code LockedBeansVerifier} runs the checks that need to see all beans. A
 * {@code FallbackMethod} is called past the proxy, and a {@code FallbackInvocation} gives
 * it its own transaction.
 * <p>
 * The package {@code call} runs the calls, and {@code key} computes their keys. Neither
 * depends on this package.
 */
@NullMarked
package io.distributedlock.interceptor;

import org.jspecify.annotations.NullMarked;
