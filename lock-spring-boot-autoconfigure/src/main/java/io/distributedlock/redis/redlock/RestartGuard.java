package io.distributedlock.redis.redlock;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.redis.internal.LuaScript;
import io.distributedlock.redis.internal.Replies;
import io.lettuce.core.api.StatefulRedisConnection;

/**
 * Detects that a node has restarted behind a proxy that keeps the connection open. Votes
 * are requested with copies of the scripts that contain the {@code run_id} of the server.
 * A restarted server does not know the digests of these copies, even if other instances
 * have loaded their scripts there. The vote itself therefore reveals the restart, and
 * needs no additional command.
 */
final class RestartGuard {

	private final StatefulRedisConnection<byte[], byte[]> connection;

	private final String runId;

	private final Runnable restarted;

	private final Map<LuaScript, LuaScript> copies = new HashMap<>();

	/**
	 * Create a guard, and load its copies of the scripts on the node.
	 * @param restarted gives up the connection
	 */
	RestartGuard(StatefulRedisConnection<byte[], byte[]> connection, String runId, List<LuaScript> scripts,
			Runnable restarted) {
		this.restarted = restarted;
		this.connection = connection;
		this.runId = runId;
		for (LuaScript script : scripts) {
			LuaScript copy = script.markedWith(runId);
			this.copies.put(script, copy);
			// If the Redis user may not load scripts, the node gets the copy with its
			// first call
			connection.async().scriptLoad(copy.source()).exceptionally((failure) -> "");
		}
	}

	LuaScript copyOf(LuaScript script) {
		return Objects.requireNonNull(this.copies.get(script));
	}

	/**
	 * Give up the connection if another run of the server is behind it. The next
	 * connection puts the node in quarantine.
	 * @return a stage that fails unless the run is the same
	 */
	CompletionStage<Void> check() {
		return this.connection.async().info("server").thenAccept((info) -> {
			if (!this.runId.equals(Replies.info(info).get("run_id"))) {
				this.restarted.run();
				throw new LockStoreUnavailableException("restarted behind a proxy", null);
			}
		});
	}

}
