package io.distributedlock.upgrade;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.testsupport.FaultProxy;
import io.distributedlock.testsupport.JavaProcess;
import io.distributedlock.testsupport.RedisClusterProcess;
import io.distributedlock.testsupport.RedisServerProcess;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.provider.Arguments;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A JVM of a release ("old") beside one of the current code ("new"), and the stores
 * "redis", "redlock", "cluster" and "memory". Both JVMs connect as the Redis user that
 * the release documents. A round trip takes 2 ms, except on the Cluster, whose nodes
 * announce their own addresses.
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

	private final List<String> topologies;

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
		this.topologies = release.isLatestRelease() ? List.of("redis", "redlock", "cluster") : List.of("redis");
		if (this.topologies.contains("cluster")) {
			this.storeSettings.put("cluster", startCluster(release));
		}
		this.storeSettings.put("memory", "distributed-lock.store=memory");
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

	/**
	 * Return the stores on which to test this release. The latest release covers all
	 * topologies, so one Redis is enough for the earlier ones.
	 */
	List<String> topologies() {
		return this.topologies;
	}

	/**
	 * Return each store twice, once with each version as the first.
	 */
	static Stream<Arguments> inBothDirections(List<String> stores) {
		return stores.stream()
			.flatMap((store) -> Stream.of(Arguments.of(store, "old", "new"), Arguments.of(store, "new", "old")));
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
	 * Start both applications before their daily job is due.
	 * @return a time soon after the due time
	 */
	Instant startJobs(String store, String... settings) throws IOException {
		for (Duration lead = Duration.ofSeconds(3);; lead = lead.multipliedBy(2)) {
			Instant due = Instant.now().plus(lead).truncatedTo(ChronoUnit.SECONDS);
			start(store, "daily-cron=" + DateTimeFormatter.ofPattern("s m H * * *").format(due.atZone(ZoneOffset.UTC)),
					String.join("\t", settings));
			if (Instant.now().isBefore(due)) {
				return due.plusMillis(500);
			}
			tellBoth("stop");
		}
	}

	/**
	 * Return what the endpoint of one side says of the last run of a job, or null.
	 */
	@Nullable String lastRun(String side, String job) {
		Matcher matcher = Pattern.compile("name=" + Pattern.quote(job) + ", (outcome=.*?), nextDue=")
			.matcher(request(side, "jobs"));
		return matcher.find() ? matcher.group(1) : null;
	}

	/**
	 * Send a command for each key that matches a pattern, to each server that has it.
	 * @return the replies
	 */
	List<Object> onEachKey(String pattern, String command) {
		// Unlike EXISTS, KEYS is never redirected to another node of a Cluster
		return this.servers.stream()
			.flatMap((server) -> ((List<?>) server.cli("KEYS", pattern)).stream()
				.map((key) -> server.cli(command, (String) key)))
			.toList();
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
