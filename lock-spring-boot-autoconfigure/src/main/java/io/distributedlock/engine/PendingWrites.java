package io.distributedlock.engine;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Writes that continue in the background after their caller has returned. A lock stays
 * held until the writes that began under it have ended, so that the next holder sees
 * them.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
@FunctionalInterface
public interface PendingWrites {

	/**
	 * The writes of an application that has none in the background.
	 */
	PendingWrites NONE = (nanoTime, ownOnly) -> null;

	/**
	 * Return the end of the pending writes that began at or after a given time.
	 * @param nanoTime a value of {@link System#nanoTime()}
	 * @param ownOnly whether only the writes of the current thread count
	 * @return a future that completes normally within a few seconds, possibly on an I/O
	 * thread, or null if no such write is pending
	 */
	@Nullable CompletableFuture<Void> since(long nanoTime, boolean ownOnly);

}
