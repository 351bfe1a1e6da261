package io.distributedlock.benchmarks.redis;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

import io.distributedlock.benchmarks.contestant.ClientSettings;
import io.lettuce.core.RedisException;
import io.lettuce.core.cluster.SlotHash;
import org.jspecify.annotations.Nullable;

/**
 * A primary with one replica, and what can happen to them. In a Cluster, two further
 * primaries have a replica each. Sentinels and Cluster nodes give up on a server after
 * two seconds.
 */
public final class Replication implements AutoCloseable {

	private static final String HOST = "127.0.0.1";

	private static final long START_TIMEOUT = Duration.ofSeconds(60).toNanos();

	private static final String NODE_TIMEOUT = "cluster-node-timeout 2000";

	/**
	 * How long a slow failover is held up.
	 */
	private static final Duration DELAY = Duration.ofMillis(4500);

	private final ServerSettings nearby;

	private final Topology topology;

	/**
	 * All servers, beginning with the primary and its replica.
	 */
	private final List<RedisServer> servers = new ArrayList<>();

	private final List<Integer> sentinels = new ArrayList<>();

	/**
	 * Everybody reaches the first primary through this relay, if faults are planned.
	 */
	private @Nullable Relay relay;

	private @Nullable Relay address;

	/**
	 * Clients reach the Sentinels through these relays, if faults are planned.
	 */
	private final List<Relay> sentinelRelays = new ArrayList<>();

	private Replication(ServerSettings settings, Topology topology) {
		this.nearby = new ServerSettings(settings.executable(), Duration.ZERO);
		this.topology = topology;
	}

	/**
	 * Start the servers, and wait until they know each other.
	 * @param settings the settings of the primary, which is as far from its replica as
	 * from clients
	 * @param topology how clients find the primary
	 * @param faulty whether faults are planned, for which the primary gets a relay
	 * @return the running servers, to be closed by the caller
	 * @throws InterruptedException if interrupted
	 */
	public static Replication start(ServerSettings settings, Topology topology, boolean faulty)
			throws InterruptedException {
		Replication replication = new Replication(settings, topology);
		try {
			replication.startServers(settings, faulty);
			return replication;
		}
		catch (IOException | RuntimeException ex) {
			replication.close();
			throw new IllegalStateException("The primary and its replica do not start", ex);
		}
	}

	private void startServers(ServerSettings settings, boolean faulty) throws IOException, InterruptedException {
		boolean cluster = this.topology == Topology.CLUSTER;
		add(cluster ? RedisServer.startForCluster(settings, NODE_TIMEOUT) : RedisServer.start(settings));
		this.relay = faulty ? new Relay(primary().port()) : null;
		if (cluster) {
			formCluster();
		}
		else {
			add(RedisServer.startConfigured(this.nearby, "replicaof %s %d".formatted(HOST, announcedPort())));
		}
		await(() -> replica().call("INFO", "replication").contains("master_link_status:up"));
		if (this.topology == Topology.SENTINEL) {
			startSentinels();
		}
		if (this.topology == Topology.SINGLE) {
			this.address = new Relay(primary().port());
		}
	}

	private int announcedPort() {
		return (this.relay != null) ? this.relay.port() : primary().port();
	}

	private void startSentinels() throws IOException, InterruptedException {
		String name = ClientSettings.PRIMARY_NAME;
		for (int i = 0; i < 3; i++) {
			int port = add(RedisServer.startConfigured(this.nearby,
					"sentinel monitor %s %s %d 2".formatted(name, HOST, announcedPort()),
					"sentinel down-after-milliseconds %s 2000".formatted(name),
					"sentinel failover-timeout %s 6000".formatted(name)))
				.port();
			if (this.relay != null) {
				this.sentinelRelays.add(new Relay(port));
				port = this.sentinelRelays.get(i).port();
			}
			this.sentinels.add(port);
		}
		await(() -> this.servers.stream()
			.skip(2)
			.allMatch((sentinel) -> sentinel.call("INFO", "sentinel").contains("slaves=1,sentinels=3")));
	}

	private void formCluster() throws IOException, InterruptedException {
		primary().call("CONFIG", "SET", "cluster-announce-bus-port", primary().ownPort() + 10_000);
		primary().call("CONFIG", "SET", "cluster-announce-port", announcedPort());
		while (this.servers.size() < 6) {
			add(RedisServer.startForCluster(this.nearby, NODE_TIMEOUT));
		}
		for (int i = 0; i < 3; i++) {
			RedisServer master = this.servers.get(2 * i);
			master.call("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
			master.join(master,
					IntStream.range(SlotHash.SLOT_COUNT * i / 3, SlotHash.SLOT_COUNT * (i + 1) / 3).toArray());
		}
		this.servers.stream().skip(1).forEach((node) -> primary().call("CLUSTER", "MEET", HOST, node.port()));
		for (int i = 0; i < 6; i += 2) {
			String master = this.servers.get(i).call("CLUSTER", "MYID");
			RedisServer replica = this.servers.get(i + 1);
			await(() -> "OK".equals(replica.call("CLUSTER", "REPLICATE", master)));
			await(() -> replica.call("INFO", "replication").contains("master_link_status:up"));
		}
		await(() -> this.servers.stream()
			.allMatch((node) -> node.knowsAllSlots()
					&& node.call("CLUSTER", "NODES").lines().filter((line) -> line.contains("slave")).count() == 3));
	}

	private RedisServer add(RedisServer server) {
		this.servers.add(server);
		return server;
	}

	/**
	 * Return the server that is the primary at first.
	 * @return the server
	 */
	public RedisServer primary() {
		return this.servers.get(0);
	}

	private RedisServer replica() {
		return this.servers.get(1);
	}

	/**
	 * Return where the Sentinels listen.
	 * @return the ports, or an empty list
	 */
	public List<Integer> sentinels() {
		return List.copyOf(this.sentinels);
	}

	/**
	 * Return how clients connect so that they can follow a failover.
	 * @return the settings
	 */
	public ClientSettings clients() {
		int port = (this.address != null) ? this.address.port() : replica().port();
		return ClientSettings.defaults(List.of(port), this.topology == Topology.CLUSTER).withSentinels(this.sentinels);
	}

	/**
	 * Promote the replica while the primary runs.
	 * @throws InterruptedException if interrupted
	 */
	public void failOver() throws InterruptedException {
		switch (this.topology) {
			case CLUSTER -> replica().call("CLUSTER", "FAILOVER");
			case SENTINEL ->
				await(() -> "OK".equals(this.servers.get(2).call("SENTINEL", "FAILOVER", ClientSettings.PRIMARY_NAME)));
			case SINGLE -> {
				moveAddress();
				demotePrimary();
			}
		}
	}

	/**
	 * Move the single address to the promoted replica, and demote the primary only 11
	 * seconds after the promotion, as Sentinel does behind a proxy.
	 * @throws InterruptedException if interrupted
	 */
	public void failOverAndDemoteLate() throws InterruptedException {
		moveAddress();
		TimeUnit.MILLISECONDS.sleep(9500);
		demotePrimary();
	}

	private void demotePrimary() {
		primary().call("SLAVEOF", HOST, replica().port());
		primary().call("CLIENT", "KILL", "TYPE", "normal");
		primary().call("CLIENT", "KILL", "TYPE", "pubsub");
	}

	/**
	 * Let the Sentinels promote the replica, which then hangs, so that they announce it
	 * late.
	 * @throws IOException if it gets no signal
	 * @throws InterruptedException if interrupted
	 */
	public void failOverToBusyReplica() throws IOException, InterruptedException {
		failOver();
		hangPromotedReplica();
		TimeUnit.MILLISECONDS.sleep(DELAY.toMillis());
		replica().heal();
	}

	/**
	 * Let the Sentinels promote the replica, while their replies to clients are late.
	 * @throws InterruptedException if interrupted
	 */
	public void failOverWithLateSentinels() throws InterruptedException {
		this.sentinelRelays.forEach((each) -> each.holdReplies(DELAY));
		failOver();
	}

	/**
	 * Kill the primary, and start it with its data when the Sentinels have promoted the
	 * replica. The replica hangs for a second, so that they have not announced it yet.
	 * @throws IOException if it cannot be started
	 * @throws InterruptedException if interrupted
	 */
	public void restartPrimaryInFailover() throws IOException, InterruptedException {
		primary().call("SAVE");
		primary().kill();
		hangPromotedReplica();
		primary().heal();
		TimeUnit.SECONDS.sleep(1);
		replica().heal();
	}

	private void hangPromotedReplica() throws IOException, InterruptedException {
		await(() -> replica().call("INFO", "replication").contains("role:master"));
		replica().hang();
	}

	/**
	 * Kill the primary after its replica has received nothing for a second.
	 * @throws IOException if the relay cannot be closed
	 * @throws InterruptedException if interrupted
	 */
	public void crashWithLag() throws IOException, InterruptedException {
		Relay stream = Objects.requireNonNull(this.relay);
		stream.stallReplication();
		TimeUnit.SECONDS.sleep(1);
		primary().kill();
		stream.close();
		if (this.topology == Topology.SINGLE) {
			moveAddress();
		}
	}

	/**
	 * Promote the replica, and let the address follow a little later, as a managed
	 * service does.
	 */
	private void moveAddress() throws InterruptedException {
		replica().call("SLAVEOF", "NO", "ONE");
		TimeUnit.MILLISECONDS.sleep(1500);
		Objects.requireNonNull(this.address).moveTo(replica().port());
	}

	/**
	 * Kill the replica, and start it again ten seconds later.
	 * @throws IOException if it cannot be started
	 * @throws InterruptedException if interrupted
	 */
	public void restartReplica() throws IOException, InterruptedException {
		replica().kill();
		TimeUnit.SECONDS.sleep(10);
		replica().heal();
	}

	/**
	 * Let the replica hang for ten seconds.
	 * @throws IOException if it gets no signal
	 * @throws InterruptedException if interrupted
	 */
	public void hangReplica() throws IOException, InterruptedException {
		replica().hang();
		TimeUnit.SECONDS.sleep(10);
		replica().heal();
	}

	/**
	 * Add a replica that needs six seconds to load its data.
	 * @throws IOException if it cannot be started
	 * @throws InterruptedException if interrupted
	 */
	public void addSlowReplica() throws IOException, InterruptedException {
		primary().call("EVAL", "for i = 1, 2000 do redis.call('SET', 'filler' .. i, i) end return 1", 0);
		add(RedisServer.startConfigured(this.nearby, "key-load-delay 3000")).call("SLAVEOF", HOST, announcedPort());
	}

	private static void await(BooleanSupplier condition) throws InterruptedException {
		long start = System.nanoTime();
		RedisException refusal = null;
		while (System.nanoTime() - start < START_TIMEOUT) {
			try {
				if (condition.getAsBoolean()) {
					return;
				}
			}
			catch (RedisException ex) {
				refusal = ex;
			}
			TimeUnit.MILLISECONDS.sleep(50);
		}
		throw new IllegalStateException("The servers do not find each other", refusal);
	}

	@Override
	public void close() {
		this.servers.forEach(RedisServer::close);
		try {
			for (Relay each : this.sentinelRelays) {
				each.close();
			}
			for (Relay each : new Relay[] { this.relay, this.address }) {
				if (each != null) {
					each.close();
				}
			}
		}
		catch (IOException ex) {
			System.err.println("A relay stays open: " + ex);
		}
	}

}
