package io.distributedlock.benchmarks.measure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.IntStream;

import io.distributedlock.benchmarks.contestant.ClientSettings;
import io.distributedlock.benchmarks.contestant.KeptLocks;
import io.distributedlock.benchmarks.redis.Replication;
import io.distributedlock.benchmarks.redis.ServerSettings;
import io.distributedlock.benchmarks.redis.Topology;

/**
 * Two instances of each contestant take turns to ask for a new lock every 50 ms, and keep
 * it. After three seconds, something happens to the primary or its replica. In the end,
 * the other instance asks for each lock that was granted.
 * <p>
 * All contestants run at once in the driver's JVM, so they meet the same fault.
 *
 * @param id the name on the command line
 * @param title the heading of its table
 * @param topology how clients find the primary
 * @param fault what happens
 */
record Failover(String id, String title, Topology topology, Fault fault) implements Measure {

	private static final Metric SECOND_HOLDERS = Metric.of("second holders");

	private static final Metric UNKNOWN = Metric.of("locks in an unknown state");

	private static final Metric FAILED = Metric.of("failed calls");

	private static final Metric LONGEST_WAIT = Metric.of("longest wait ms");

	private static final int CALLS = 440;

	private static final Duration INTERVAL = Duration.ofMillis(50);

	private static final Duration WAIT_TIME = Duration.ofSeconds(5);

	private static final long PATIENCE_SECONDS = 30;

	static List<Measure> all() {
		List<Measure> all = new ArrayList<>();
		addFailovers(all, "sentinel", "Sentinel", Topology.SENTINEL);
		all.add(new Failover("failover-sentinel-busy-replica", "Sentinel, the promoted replica is busy",
				Topology.SENTINEL, Replication::failOverToBusyReplica));
		all.add(new Failover("failover-sentinel-late", "Sentinel, the Sentinels' replies are late", Topology.SENTINEL,
				Replication::failOverWithLateSentinels));
		all.add(new Failover("failover-sentinel-restart", "Sentinel, the primary restarts during its failover",
				Topology.SENTINEL, Replication::restartPrimaryInFailover));
		addFailovers(all, "address", "One address", Topology.SINGLE);
		all.add(new Failover("failover-address-late", "One address, the old primary is demoted late", Topology.SINGLE,
				Replication::failOverAndDemoteLate));
		addFailovers(all, "cluster", "Cluster", Topology.CLUSTER);
		all.add(new Failover("failover-replica-restarts", "The replica restarts", Topology.SENTINEL,
				Replication::restartReplica));
		all.add(new Failover("failover-replica-loads", "A second replica loads", Topology.SENTINEL,
				Replication::addSlowReplica));
		all.add(new Failover("failover-replica-hangs", "The replica hangs", Topology.SENTINEL,
				Replication::hangReplica));
		return all;
	}

	private static void addFailovers(List<Measure> all, String id, String title, Topology topology) {
		all.add(new Failover("failover-%s-planned".formatted(id), title + ", planned failover", topology,
				Replication::failOver));
		all.add(new Failover("failover-%s-crash".formatted(id), title + ", crash with a lagging replica", topology,
				Replication::crashWithLag));
	}

	@Override
	public List<String> references() {
		return List.of();
	}

	@Override
	public void run(Stage stage) throws InterruptedException {
		List<Pair> pairs = new ArrayList<>();
		try (Replication servers = Replication.start(new ServerSettings(stage.servers().executable(), Duration.ZERO),
				this.topology, true)) {
			try {
				// No lock is renewed or expires before it is checked
				ClientSettings clients = servers.clients().withTtl(Duration.ofMinutes(10));
				pairs.add(new Pair("defaults", () -> KeptLocks.ours(clients, Map.of())));
				pairs.add(new Pair("wait-for-replicas=true",
						() -> KeptLocks.ours(clients, Map.of("wait-for-replicas", true))));
				pairs.add(new Pair("wait-for-replicas=false",
						() -> KeptLocks.ours(clients, Map.of("wait-for-replicas", false))));
				pairs.add(new Pair("min-replicas=1", () -> KeptLocks.ours(clients, Map.of("min-replicas", 1))));
				pairs.add(new Pair("Redisson", () -> KeptLocks.redisson(clients)));
				callThroughFault(pairs, servers);
				pairs.forEach((pair) -> stage.add(this, pair.title, pair.sample()));
			}
			finally {
				pairs.stream().flatMap((pair) -> pair.instances.stream()).forEach(KeptLocks::close);
			}
		}
		catch (ExecutionException | IllegalStateException ex) {
			stage.note(this, "The trial failed: " + ex);
		}
	}

	private void callThroughFault(List<Pair> pairs, Replication servers)
			throws InterruptedException, ExecutionException {
		FutureTask<Boolean> happened = new FutureTask<>(() -> {
			TimeUnit.SECONDS.sleep(3);
			this.fault.strike(servers);
			return true;
		});
		new Thread(happened, "fault").start();
		long start = System.nanoTime();
		for (int i = 1; i <= CALLS; i++) {
			pairs.forEach(Pair::call);
			TimeUnit.NANOSECONDS.sleep(start + i * INTERVAL.toNanos() - System.nanoTime());
		}
		happened.get();
	}

	/**
	 * Something that happens to the servers.
	 */
	@FunctionalInterface
	interface Fault {

		void strike(Replication servers) throws Exception;

	}

	/**
	 * The two instances of a contestant.
	 */
	private static final class Pair {

		private final String title;

		private final List<KeptLocks> instances;

		/**
		 * For each call, the nanoseconds until it had its lock, or -1 if it failed.
		 */
		private final List<CompletableFuture<Long>> waits = new ArrayList<>();

		Pair(String title, Supplier<KeptLocks> instance) {
			this.title = title;
			this.instances = List.of(instance.get(), instance.get());
			for (int i = 0; i < 100; i++) {
				this.instances.get(i % 2).acquire(key(CALLS + i), Duration.ofSeconds(PATIENCE_SECONDS)).join();
			}
		}

		void call() {
			int number = this.waits.size();
			long start = System.nanoTime();
			this.waits.add(this.instances.get(number % 2)
				.acquire(key(number), WAIT_TIME)
				.handle((granted, failure) -> (failure == null && granted) ? System.nanoTime() - start : -1)
				.completeOnTimeout(-1L, PATIENCE_SECONDS, TimeUnit.SECONDS));
		}

		Sample sample() {
			int[] granted = IntStream.range(0, CALLS).filter((number) -> this.waits.get(number).join() >= 0).toArray();
			List<CompletableFuture<State>> checks = IntStream.of(granted).mapToObj(this::check).toList();
			List<State> states = checks.stream().map(CompletableFuture::join).toList();
			return new Sample().with(SECOND_HOLDERS, Collections.frequency(states, State.LOST))
				.with(UNKNOWN, Collections.frequency(states, State.UNKNOWN))
				.with(FAILED, CALLS - granted.length)
				.with(LONGEST_WAIT, this.waits.stream().mapToLong(CompletableFuture::join).max().orElseThrow() / 1e6);
		}

		private CompletableFuture<State> check(int number) {
			return this.instances.get(1 - number % 2)
				.acquire(key(number), Duration.ZERO)
				.thenApply((granted) -> granted ? State.LOST : State.HELD)
				.orTimeout(PATIENCE_SECONDS, TimeUnit.SECONDS)
				.exceptionally((failure) -> State.UNKNOWN);
		}

		private String key(int number) {
			return this.title.replaceAll("\\W", "") + number;
		}

	}

	private enum State {

		HELD, LOST, UNKNOWN

	}

}
