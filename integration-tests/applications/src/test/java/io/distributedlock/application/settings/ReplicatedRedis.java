package io.distributedlock.application.settings;

import java.io.IOException;
import java.time.Duration;

import io.distributedlock.application.database.DatabaseServer;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import redis.embedded.RedisServer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * A primary with one replica, and a user {@code shop} who may not call {@code INFO}.
 */
final class ReplicatedRedis implements AutoCloseable {

	private final int port = DatabaseServer.freePort();

	private final RedisServer primary;

	private RedisServer replica;

	private String replicaProcess;

	ReplicatedRedis(String directory) throws IOException {
		this.primary = start(this.port, directory, "user shop on >secret ~* &* +@all -@dangerous");
	}

	private static RedisServer start(int port, String directory, String setting) throws IOException {
		RedisServer server = RedisServer.newRedisServer()
			.bind("127.0.0.1")
			.port(port)
			.setting("save \"\"")
			.setting("dir \"%s\"".formatted(directory))
			.setting(setting)
			.build();
		server.start();
		return server;
	}

	int port() {
		return this.port;
	}

	void addReplica(String directory) throws IOException {
		int replicaPort = DatabaseServer.freePort();
		this.replica = start(replicaPort, directory, "replicaof 127.0.0.1 " + this.port);
		RedisClient client = RedisClient.create();
		try (StatefulRedisConnection<String, String> toPrimary = client
			.connect(RedisURI.create("127.0.0.1", this.port));
				StatefulRedisConnection<String, String> toReplica = client
					.connect(RedisURI.create("127.0.0.1", replicaPort))) {
			this.replicaProcess = toReplica.sync().info("server").split("process_id:", 2)[1].split("\\s", 2)[0];
			// Locks wait only for a replica that has acknowledged a write. Without one,
			// they would begin to do so up to a second after the first lock
			toPrimary.sync().set("first", "write");
			await().atMost(Duration.ofSeconds(30)).until(() -> toPrimary.sync().waitForReplication(1, 100) == 1);
		}
		finally {
			client.shutdown();
		}
	}

	void hangReplica() throws Exception {
		signalReplica("-STOP");
	}

	private void signalReplica(String signal) throws Exception {
		assertThat(
				new ProcessBuilder("sh", "-c", "kill %s %s".formatted(signal, this.replicaProcess)).start().waitFor())
			.isZero();
	}

	@Override
	public void close() throws Exception {
		try (AutoCloseable first = this.primary::stop;
				AutoCloseable second = (this.replica != null) ? this.replica::stop : null) {
			if (this.replicaProcess != null) {
				signalReplica("-CONT");
			}
		}
	}

}
