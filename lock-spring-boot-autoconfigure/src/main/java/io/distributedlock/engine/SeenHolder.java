package io.distributedlock.engine;

import java.time.Duration;

import io.distributedlock.LockHolder;
import org.jspecify.annotations.Nullable;

/**
 * The holder of a lock at a moment.
 *
 * @param owner its owner ID
 * @param heldFor for how long it had held the lock when it was seen, or null if that is
 * not known
 * @param seenAt when it was seen
 */
record SeenHolder(String owner, @Nullable Duration heldFor, long seenAt) {

	/**
	 * Describe the holder to a caller. Returns null if the owner ID is not one of this
	 * library, as it may be a secret of another program.
	 */
	@Nullable LockHolder describe(long now) {
		return OwnerIds.describe(this.owner, heldForAt(now));
	}

	@Nullable Duration heldForAt(long now) {
		return (this.heldFor != null) ? this.heldFor.plusNanos(now - this.seenAt) : null;
	}

}
