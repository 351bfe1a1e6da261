/**
 * The seam between the engine and the features that watch its callers. The engine calls
 * each {@code WaitWatcher}, and shows it the waiters and holders through a
 * {@code LockView}. Not API.
 */
@NullMarked
package io.distributedlock.watch;

import org.jspecify.annotations.NullMarked;
