package io.distributedlock.benchmarks.measure;

import java.util.List;
import java.util.function.Function;

import io.distributedlock.benchmarks.contestant.Contestant;
import io.distributedlock.benchmarks.redis.RedisServer;
import io.distributedlock.benchmarks.task.PairLoopResult;
import io.distributedlock.benchmarks.task.ThreadKind;

/**
 * Many threads acquire and release locks on several nodes, each a lock of its own.
 */
final class OwnKeysOnNodes extends InterleavedMeasure {

	private static final Metric PAIRS = Metric.compared("pairs/s");

	private static final Metric P50 = Metric.of("p50 µs");

	private static final Metric CPU = Metric.compared("client CPU ms/1,000 pairs");

	private static final Metric BYTES = Metric.of("bytes/pair");

	private final int threads;

	private final Function<Stage, List<RedisServer>> nodes;

	private OwnKeysOnNodes(String id, String title, int threads, Function<Stage, List<RedisServer>> nodes,
			Contestant... contestants) {
		super("%s-own-keys-%d-threads".formatted(id, threads), "%s: %d threads, own keys".formatted(title, threads),
				contestants);
		this.threads = threads;
		this.nodes = nodes;
	}

	static OwnKeysOnNodes quorum(int threads) {
		return new OwnKeysOnNodes("redlock", "Redlock on 5 nodes", threads, (stage) -> stage.quorum().nodes(),
				Contestant.QUORUM_BARE, Contestant.QUORUM_OURS, Contestant.QUORUM_REDISSON);
	}

	static OwnKeysOnNodes cluster(int threads) {
		return new OwnKeysOnNodes("cluster", "Cluster of 3 masters", threads, (stage) -> stage.cluster().masters(),
				Contestant.BARE, Contestant.OURS, Contestant.REDISSON, Contestant.SPRING_SPIN, Contestant.SHEDLOCK);
	}

	@Override
	List<RedisServer> servers(Stage stage) {
		return this.nodes.apply(stage);
	}

	@Override
	Sample take(Trial trial) throws Exception {
		PairLoopResult result = trial.pairs(this.threads, ThreadKind.PLATFORM).result();
		result.team().ensureNoFailures();
		return new Sample().with(PAIRS, result.team().perSecond())
			.with(P50, result.p50Nanos() / 1e3)
			.with(CPU, result.team().cpuMillisPerThousand())
			.with(BYTES, result.team().bytesEach());
	}

}
