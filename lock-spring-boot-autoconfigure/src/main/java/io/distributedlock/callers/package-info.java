/**
 * Tells instances which methods and threads hold and await each other's locks, and warns
 * of holders that may be stuck. Begin with {@code CallerNotes}. Not API.
 */
@NullMarked
package io.distributedlock.callers;

import org.jspecify.annotations.NullMarked;
