package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.Comparator;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;

import io.distributedlock.redis.internal.JobScripts;
import io.distributedlock.store.JobRecordStore;

/**
 * The records of scheduled jobs on a quorum. A write needs a majority on which the owner
 * holds the lock. A read takes the highest version of a majority, so it meets the last
 * write.
 */
final class QuorumJobRecords implements JobRecordStore {

	private static final String ANY_OWNER = "";

	private final Supplier<Quorum> running;

	QuorumJobRecords(Supplier<Quorum> running) {
		this.running = running;
	}

	@Override
	public CompletionStage<Snapshot> read(String key) {
		return new Reading(this.running.get()).start(key);
	}

	@Override
	public CompletionStage<Boolean> write(String key, String owner, long version, String text, Duration ttl) {
		Quorum quorum = this.running.get();
		Function<String, ScriptCall<?, Long>> writeAs = (holder) -> ScriptCall.number(JobScripts.WRITE,
				quorum.scripts().keys().job(key), JobScripts.arguments(holder, version, text, ttl));
		return HolderRequest.onConnectedNodes(quorum, writeAs.apply(owner)).thenApply((held) -> {
			if (held) {
				// Copy the record to the other nodes, so that it survives a node that
				// restarts empty. Instances fire together, so the owner often holds
				// the lock on a bare majority only
				quorum.connected().forEach((node) -> node.run(writeAs.apply(ANY_OWNER)));
			}
			return held;
		});
	}

	private static final class Reading extends Ballot<Snapshot> {

		private final CompletableFuture<Snapshot> result = new CompletableFuture<>();

		Reading(Quorum quorum) {
			super(quorum, quorum.voters());
		}

		CompletionStage<Snapshot> start(String key) {
			ask(quorum().times().patience(),
					ScriptCall.list(JobScripts.READ, JobScripts::snapshot, quorum().scripts().keys().job(key)));
			return this.result;
		}

		/**
		 * Return whether a majority has a record, and a majority agrees on the holder. A
		 * node without a record may have lost it, so its reply does not count for the
		 * first.
		 */
		@Override
		boolean isDecided() {
			return count((reply) -> reply.version() > 0) >= majority()
					&& replies().anyMatch(this::namesHolderOfMajority);
		}

		private boolean namesHolderOfMajority(Snapshot reply) {
			return count((other) -> Objects.equals(other.holder(), reply.holder())) >= majority();
		}

		@Override
		void ended() {
			if (replyCount() < majority()) {
				this.result.completeExceptionally(quorum().notReached(this));
				return;
			}
			Snapshot latest = replies().max(Comparator.comparingLong(Snapshot::version)).orElseThrow();
			String holder = replies().filter(this::namesHolderOfMajority).findAny().map(Snapshot::holder).orElse(null);
			this.result.complete(new Snapshot(latest.version(), latest.text(), holder, medianTime()));
		}

		private long medianTime() {
			Long micros = quorum().fencingTokens().now();
			return (micros != null) ? micros / 1000
					: replies().mapToLong(Snapshot::time).sorted().toArray()[replyCount() / 2];
		}

	}

}
