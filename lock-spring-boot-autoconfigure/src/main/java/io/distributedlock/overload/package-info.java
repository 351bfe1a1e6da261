/**
 * Keeps waiters from using up the threads of the web server. Begin with
 * {@link io.distributedlock.overload.ThreadGuard}.
 */
@NullMarked
package io.distributedlock.overload;

import org.jspecify.annotations.NullMarked;
