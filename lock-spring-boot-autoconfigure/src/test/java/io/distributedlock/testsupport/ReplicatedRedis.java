package io.distributedlock.testsupport;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

import org.awaitility.Awaitility;

/**
 * A primary and a replica that follows it.
 */
public final class ReplicatedRedis implements AutoCloseable {

	private static final Duration SYNC_TIMEOUT = Duration.ofSeconds(20);

	private final RedisServerProcess master;

	private final RedisServerProcess replica;

	private ReplicatedRedis(RedisServerProcess master, RedisServerProcess replica) {
		this.master = master;
		this.replica = replica;
	}

	/**
	 * Start both servers and wait until the replica has caught up.
	 * @param extraArguments further options of both servers
	 * @return the running servers, to be closed by the caller
	 */
	public static ReplicatedRedis start(String... extraArguments) {
		List<RedisServerProcess> started = new ArrayList<>();
		try {
			RedisServerProcess master = RedisServerProcess.start(replicable(extraArguments));
			started.add(master);
			RedisServerProcess replica = RedisServerProcess
				.start(replicable(extraArguments, "--replicaof", master.host(), Integer.toString(master.port())));
			started.add(replica);
			awaitLink(replica);
			return new ReplicatedRedis(master, replica);
		}
		catch (RuntimeException ex) {
			started.forEach(RedisServerProcess::close);
			throw ex;
		}
	}

	/**
	 * Return options, among them one that lets a primary serve replicas at once. After a
	 * diskless sync, the default of newer servers, the first writes may arrive late.
	 */
	static String[] replicable(String[] arguments, String... more) {
		List<String> all = new ArrayList<>(Arrays.asList(arguments));
		all.addAll(List.of("--repl-diskless-sync", "no"));
		all.addAll(Arrays.asList(more));
		return all.toArray(String[]::new);
	}

	static void awaitLink(RedisServerProcess replica) {
		Awaitility.await("replica follows its master")
			.pollInSameThread()
			.pollDelay(Duration.ZERO)
			.pollInterval(Duration.ofMillis(10))
			.atMost(SYNC_TIMEOUT)
			.until(() -> "up".equals(replica.info("replication").get("master_link_status")));
	}

	/**
	 * Wait until replicas have confirmed a write. Until then, their primary lists them
	 * like replicas that are still loading.
	 * @param primary their primary; in a Cluster, that of the key {@code k}
	 * @param replicas how many replicas
	 */
	public static void awaitConfirmations(RedisServerProcess primary, int replicas) {
		Patience.await().until(() -> {
			try (RespClient client = new RespClient(primary)) {
				client.call("SET", "{k}:written", "", "PX", "1");
				return (Long) client.call("WAIT", Integer.toString(replicas), "100") >= replicas;
			}
		});
	}

	/**
	 * Start a further replica and wait until it has caught up.
	 * @return the running replica, to be closed by the caller
	 */
	public RedisServerProcess addReplica() {
		RedisServerProcess further = RedisServerProcess.start("--replicaof", this.master.host(),
				Integer.toString(this.master.port()));
		try {
			awaitLink(further);
			return further;
		}
		catch (RuntimeException ex) {
			further.close();
			throw ex;
		}
	}

	public RedisServerProcess master() {
		return this.master;
	}

	public RedisServerProcess replica() {
		return this.replica;
	}

	@Override
	public void close() {
		this.replica.close();
		this.master.close();
	}

}
