package io.distributedlock.job;

import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.store.JobRecordStore.Snapshot;

/**
 * A copy of what a run has written to its {@link JobRecord}. It is kept so that the
 * record can be written again if the store has missed the write in an outage, or lost it
 * in a restart.
 *
 * @param requests reaches the lock and the record of the job
 * @param owner the owner ID of the run
 * @param claimVersion the version with which the run has claimed its due time
 * @param version the version of the text
 * @param text the record
 * @param ttl for how long to keep the record
 * @param lockTtl for how long to lock the job in order to write the record
 */
record RecordCopy(JobRequests requests, String owner, long claimVersion, long version, String text, Duration ttl,
		Duration lockTtl) {

	/**
	 * Write the record under the lock of the run.
	 * @return whether the run has held that lock
	 */
	CompletableFuture<Boolean> write() {
		return this.requests.write(this.owner, this.version, this.text, this.ttl);
	}

	/**
	 * Write the record again, unless the store has it or that of a later run. Only the
	 * holder of the lock may write, so this takes the lock if the run no longer has it.
	 * @return false if the record is missing, and another caller holds the lock
	 */
	CompletableFuture<Boolean> restore() {
		return this.requests.peek().thenCompose((snapshot) -> {
			if (isIn(snapshot) || this.owner.equals(snapshot.holder())) {
				return writeAs(this.owner, snapshot);
			}
			String writer = UUID.randomUUID().toString();
			return this.requests.tryLock(writer, this.lockTtl).thenCompose((token) -> {
				if (token.isEmpty()) {
					return CompletableFuture.completedFuture(false);
				}
				return this.requests.peek()
					.thenCompose((locked) -> writeAs(writer, locked))
					.thenCompose((written) -> this.requests.release(writer).thenApply((released) -> written));
			});
		});
	}

	private CompletableFuture<Boolean> writeAs(String holder, Snapshot snapshot) {
		return isIn(snapshot) ? CompletableFuture.completedFuture(true)
				: this.requests.write(holder, this.version, this.text, this.ttl);
	}

	private boolean isIn(Snapshot snapshot) {
		boolean sameRun = new JobRecord(snapshot.text()).text(JobRecord.OWNER).equals(this.owner);
		return snapshot.version() >= (sameRun ? this.version : this.claimVersion);
	}

}
