/**
 * Distributed locks for Spring: the annotation, the programmatic API and its exceptions.
 * <p>
 * The public types without {@link io.distributedlock.InternalApi} are API. The others are
 * helpers, which are here because the API calls them.
 */
@NullMarked
package io.distributedlock;

import org.jspecify.annotations.NullMarked;
