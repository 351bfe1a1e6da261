package io.distributedlock.benchmarks.measure;

import java.time.Duration;

import io.distributedlock.benchmarks.contestant.Contestant;
import io.distributedlock.benchmarks.task.Arrivals;
import io.distributedlock.benchmarks.worker.Worker;

/**
 * Ten times as many callers arrive as one lock can serve: how many it still serves, and
 * whether the others are refused in time.
 */
final class Overload extends InterleavedMeasure {

	private static final Metric GRANTED = Metric.compared("% of capacity granted");

	private static final Metric P99 = Metric.of("wait p99 ms");

	private static final Duration WORK = Duration.ofMillis(20);

	private static final Duration WAIT_TIME = Duration.ofMillis(500);

	Overload() {
		super("overload", "One key at ten times its capacity", Contestant.OURS, Contestant.OURS_FAIR,
				Contestant.REDISSON, Contestant.SPRING_PUB_SUB);
	}

	@Override
	Sample take(Trial trial) throws Exception {
		Worker worker = trial.open(0, trial.settings());
		Duration time = trial.effort().time();
		trial.warmUp((step) -> worker.call(arrivals(step)));
		Arrivals.Result result = trial.measure(() -> worker.call(arrivals(time)));
		return new Sample().with(GRANTED, 100.0 * result.grants() / time.dividedBy(WORK))
			.with(P99, result.p99Nanos() / 1e6);
	}

	private static Arrivals arrivals(Duration time) {
		return new Arrivals(WORK.dividedBy(10), WAIT_TIME, WORK, time);
	}

}
