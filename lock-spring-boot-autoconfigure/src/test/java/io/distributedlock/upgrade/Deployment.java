package io.distributedlock.upgrade;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.JavaProcess;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A JVM of a release ("old") beside one of the current code ("new"), and the stores
 * "redis", "redlock" and "cluster". Both JVMs connect as the Redis user that the release
 * documents. A round trip takes 2 ms, except on the Cluster, whose nodes announce their
 * own addresses.
 */
final class Deployment implements AutoCloseable {

	static final Duration TIMEOUT = Duration.ofMinutes(2);

	private static final String SETTINGS = String.join("\t", "distributed-lock.wait-time=30s",
			"distributed-lock.response-timeout=10s", "distributed-lock.release-timeout=10s",
			"management.endpoints.web.exposure.include=locks");

	private final List<RedisServerProcess> servers = new ArrayList<>();

	private final List<FaultProxy> proxies = new ArrayList<>();

	private final Map<String, String> storeSettings = new HashMap<>();

	private final Map<String, JavaProcess> sides = new HashMap<>();

	private final Journal journal;

	Deployment(EarlierVersion release, Path directory) throws IOException {
		List<String> uris = new ArrayList<>();
		for (int i = 0; i < 4; i++) {
			this.servers.add(RedisServerProcess.start());
			this.proxies.add(new FaultProxy(this.servers.get(i)).roundTrip(Duration.ofMillis(2)));
			uris.add(release.createUser(this.proxies.get(i), i > 0));
		}
		this.storeSettings.put("redis", "spring.data.redis.url=" + uris.get(0));
		this.storeSettings.put("redlock",
				String.join("\t", "distributed-lock.redlock.nodes=" + String.join(",", uris.subList(1, 4)),
						"distributed-lock.redlock.nodes-persist-every-write=true",
						"distributed-lock.redlock.node-timeout=5s", "distributed-lock.redlock.connect-timeout=10s"));
		this.storeSettings.put("cluster", startCluster(release));
		this.journal = new Journal(directory.resolve("journal"));
		this.sides.put("old", release.startOnEarlierCode("old", this.journal.file().toString()));
		this.sides.put("new", release.startOnCurrentCode("new", this.journal.file().toString()));
	}

	private String startCluster(EarlierVersion release) throws IOException {
		List<RedisServerProcess> nodes = RedisClusterProcess.start().nodes();
		this.servers.addAll(nodes);
		for (RedisServerProcess node : nodes) {
			release.createUser(node, false);
			node.cli("ACL", "SETUSER", "locks", "+cluster|nodes");
		}
		String addresses = nodes.stream()
			.map((node) -> node.host() + ":" + node.port())
			.collect(Collectors.joining(","));
		return String.join("\t", "spring.data.redis.cluster.nodes=" + addresses, "spring.data.redis.username=locks",
				"spring.data.redis.password=secret");
	}

	Journal journal() {
		return this.journal;
	}

	/**
	 * Empty all stores, and start the application in both JVMs.
	 */
	void start(String store, String... settings) throws IOException {
		this.servers.forEach(RedisServerProcess::flushAll);
		this.journal.clear();
		tellBoth("start", SETTINGS, this.storeSettings.get(store), String.join("\t", settings));
	}

	/**
	 * Return the servers of all stores that have a key.
	 */
	List<RedisServerProcess> serversWith(String key) {
		// Unlike EXISTS, KEYS is never redirected to another node of a Cluster
		return this.servers.stream().filter((server) -> List.of(key).equals(server.cli("KEYS", key))).toList();
	}

	/**
	 * Return the server of the store "redis".
	 */
	RedisServerProcess redis() {
		return this.servers.get(0);
	}

	void tellBoth(String... command) {
		this.sides.values().forEach((process) -> process.send(String.join("\t", command)));
		assertThat(List.of(reply("old"), reply("new"))).as(command[0]).containsOnly("ok");
	}

	void tell(String side, String... command) {
		assertThat(request(side, command)).as("%s on the %s version", command[0], side).isEqualTo("ok");
	}

	String request(String side, String... command) {
		this.sides.get(side).send(String.join("\t", command));
		return reply(side);
	}

	private String reply(String side) {
		return this.sides.get(side)
			.awaitLine((line) -> line.startsWith("reply "), TIMEOUT)
			.substring("reply ".length());
	}

	@Override
	public void close() {
		this.sides.values().forEach(JavaProcess::close);
		this.proxies.forEach(FaultProxy::close);
		this.servers.forEach(RedisServerProcess::close);
	}

}
