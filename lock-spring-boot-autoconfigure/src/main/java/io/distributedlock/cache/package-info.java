/**
 * Locks and the cache of Spring Data Redis, which writes in the background. A write under
 * a lock is complete before the next holder enters. {@code UnprefixedCaches} finds the
 * caches that delete locks when they are cleared, and {@code CacheEvictions} the methods
 * that clear them.
 */
@NullMarked
package io.distributedlock.cache;

import org.jspecify.annotations.NullMarked;
