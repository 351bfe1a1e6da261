package io.distributedlock.redis;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

import io.distributedlock.redis.internal.JobScripts;
import io.distributedlock.redis.internal.RedisKeys;
import io.distributedlock.store.JobRecordStore;
import io.distributedlock.store.LeaseRequest;
import io.lettuce.core.ScriptOutputType;

/**
 * Keeps the records of scheduled jobs on one Redis.
 */
final class RedisJobRecords implements JobRecordStore {

	private final Supplier<RedisSession> session;

	private final RedisKeys keys;

	RedisJobRecords(Supplier<RedisSession> session, RedisKeys keys) {
		this.session = session;
		this.keys = keys;
	}

	@Override
	public CompletionStage<Snapshot> read(String key) {
		return this.session.get()
			.run(JobScripts.READ, ScriptOutputType.MULTI, JobScripts::snapshot, this.keys.job(key));
	}

	@Override
	public CompletionStage<Boolean> write(String key, String owner, long version, String text, Duration ttl) {
		RedisSession current = this.session.get();
		CompletionStage<Boolean> written = current.run(JobScripts.WRITE, ScriptOutputType.INTEGER,
				(Long reply) -> reply == 1, this.keys.job(key), JobScripts.arguments(owner, version, text, ttl));
		// Wait for the replicas by confirming the lock. That writes the lock after the
		// record, so a replica that confirms it has the record, too.
		return current.confirmIfHeld(written, new LeaseRequest(key, owner, Duration.ofMillis(1)));
	}

}
