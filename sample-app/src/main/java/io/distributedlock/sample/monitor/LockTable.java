package io.distributedlock.sample.monitor;

import java.time.Instant;
import java.util.List;

import io.distributedlock.actuate.endpoint.LockDescriptors;
import org.jspecify.annotations.Nullable;

/**
 * The locks of all instances at some time.
 *
 * @param time that time
 * @param leader the lock of the leader, or null if there is none
 * @param locks the other locks that are held, by key
 * @param more whether more locks are held
 * @param totals counts of all locks of this instance, or null if they are unknown
 * @param problem why the locks are unknown or the shop cannot work, or null
 */
record LockTable(Instant time, @Nullable Row leader, List<Row> locks, boolean more,
		LockDescriptors.@Nullable Totals totals, @Nullable String problem) {

	static LockTable unknown(String problem) {
		return new LockTable(Instant.now(), null, List.of(), false, null, problem);
	}

	/**
	 * A lock.
	 *
	 * @param lock the lock as the store has it
	 * @param here whether this instance holds it
	 * @param waitingHere the number of callers of this instance that wait for it
	 */
	record Row(LockDescriptors.Lock lock, boolean here, long waitingHere) {
	}

}
