package io.distributedlock.benchmarks.measure;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.benchmarks.contestant.Contestant;
import io.distributedlock.benchmarks.measure.CallRow.Entry;
import io.distributedlock.benchmarks.redis.Cluster;
import io.distributedlock.benchmarks.redis.RedisServer;
import io.distributedlock.benchmarks.redis.Replication;
import io.distributedlock.benchmarks.redis.ServerSettings;
import io.distributedlock.benchmarks.redis.Topology;
import io.distributedlock.benchmarks.task.CallKeys;

/**
 * The headline: threads call a locked method that does nothing, in an application with
 * Actuator and default settings. These measures have their own round trips, and so their
 * own servers.
 *
 * @param id the name on the command line
 * @param roundTrip the time added to each round trip
 * @param topology how Redis is set up
 * @param rows the loads, which the same applications run one after the other
 */
public record AnnotatedCalls(String id, Duration roundTrip, Topology topology, List<CallRow> rows) implements Measure {

	static List<AnnotatedCalls> all() {
		List<Entry> own = entries(CallKeys.OWN, Contestant.BARE, Contestant.APP_OURS, Contestant.APP_SHEDLOCK,
				Contestant.APP_SPRING, Contestant.REDISSON);
		List<Entry> joined = entries(CallKeys.OWN_JOINED, Contestant.BARE, Contestant.APP_OURS);
		List<Entry> once = entries(CallKeys.ONCE, Contestant.BARE, Contestant.APP_OURS);
		List<Entry> redisson = entries(CallKeys.OWN, Contestant.BARE, Contestant.APP_OURS, Contestant.REDISSON);
		return List.of(
				new AnnotatedCalls("annotated-loopback", Duration.ZERO, Topology.SINGLE,
						List.of(new CallRow("annotated-64-threads", "64 threads, loopback", 64, own),
								new CallRow("annotated-1-thread", "one thread, loopback", 1, own),
								new CallRow("annotated-joined", "64 threads, joined keys, loopback", 64, joined))),
				new AnnotatedCalls("annotated-1-ms", Duration.ofMillis(1), Topology.SINGLE,
						List.of(new CallRow("annotated-1-ms", "64 threads, 1 ms", 64, own))),
				new AnnotatedCalls("annotated-cluster", Duration.ZERO, Topology.CLUSTER,
						List.of(new CallRow("annotated-cluster", "64 threads, Cluster of three", 64, own))),
				new AnnotatedCalls("annotated-once", Duration.ofMillis(1), Topology.SINGLE,
						List.of(new CallRow("annotated-once", "64 threads, `onceFor`, 1 ms", 64, once))),
				new AnnotatedCalls("annotated-mono-near", Duration.ZERO, Topology.SINGLE,
						List.of(new CallRow("annotated-mono-near", "64 subscribers of a `Mono`, loopback", 64, true,
								redisson))),
				new AnnotatedCalls("annotated-mono-far", Duration.ofMillis(1), Topology.SINGLE,
						List.of(new CallRow("annotated-mono-far", "64 subscribers of a `Mono`, 1 ms", 64, true,
								redisson))),
				withReplica("annotated-replica-near", Duration.ZERO, "loopback", redisson),
				withReplica("annotated-replica-far", Duration.ofMillis(1), "1 ms", redisson));
	}

	private static AnnotatedCalls withReplica(String id, Duration roundTrip, String distance, List<Entry> entries) {
		return new AnnotatedCalls(id, roundTrip, Topology.SENTINEL,
				List.of(new CallRow(id + "-64-threads", "64 threads, waiting for a replica, " + distance, 64, entries),
						new CallRow(id + "-1-thread", "one thread, waiting for a replica, " + distance, 1, entries)));
	}

	private static List<Entry> entries(CallKeys keys, Contestant... contestants) {
		return Stream.of(contestants).map((contestant) -> new Entry(contestant.title(), contestant, keys)).toList();
	}

	@Override
	public String title() {
		return "Annotated call: " + String.join("; ", this.rows.stream().map(CallRow::title).toList());
	}

	@Override
	public List<String> references() {
		return this.rows.get(0).references();
	}

	@Override
	public void run(Stage stage) throws InterruptedException {
		if (this.rows.stream()
			.flatMap((row) -> row.entries().stream())
			.map(Entry::contestant)
			.noneMatch(stage.selected())) {
			return;
		}
		ServerSettings settings = new ServerSettings(stage.servers().executable(), this.roundTrip);
		if (this.topology == Topology.CLUSTER) {
			try (Cluster servers = new Cluster(settings)) {
				new CallRounds(stage, servers.masters(), List.of()).run(this.rows);
			}
			return;
		}
		if (this.topology == Topology.SENTINEL) {
			try (Replication servers = Replication.start(settings, this.topology, false)) {
				new CallRounds(stage, List.of(servers.primary()), servers.sentinels()).run(this.rows);
			}
			return;
		}
		try (RedisServer server = RedisServer.start(settings)) {
			new CallRounds(stage, List.of(server), List.of()).run(this.rows);
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}
