package io.distributedlock.store;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

import org.jspecify.annotations.Nullable;

/**
 * Keeps a short text beside the lock of a scheduled job: the record of its runs. The
 * record outlives the lock, and only the holder of the lock may change it.
 * <p>
 * The operations do not block, and fail as those of a {@link LockStore} do.
 *
 * @since 0.1.0
 * @see LockStore#jobRecords()
 */
public interface JobRecordStore {

	/**
	 * Read the record of a job. The caller need not hold the lock.
	 * @param key the key of the job's lock
	 * @return the record, with the holder and the time at the same moment
	 */
	CompletionStage<Snapshot> read(String key);

	/**
	 * Replace the record of a job, atomically and only if the owner holds the lock. A
	 * record with a higher version stays, so a late or repeated write is harmless.
	 * @param key the key of the job's lock
	 * @param owner the owner ID of an exclusive lease
	 * @param version the version of the new record, from 1 to 2<sup>53</sup>
	 * @param text the new record
	 * @param ttl how long to keep the record
	 * @return whether the owner held the lock
	 */
	CompletionStage<Boolean> write(String key, String owner, long version, String text, Duration ttl);

	/**
	 * What the store knows of a job at one moment.
	 *
	 * @param version the version of the record, or 0 if there is none
	 * @param text the record, or empty if there is none
	 * @param holder the owner ID in the lock, or null if the lock is free
	 * @param time the time by the clock of the store, in milliseconds since 1970
	 */
	record Snapshot(long version, String text, @Nullable String holder, long time) {

	}

}
