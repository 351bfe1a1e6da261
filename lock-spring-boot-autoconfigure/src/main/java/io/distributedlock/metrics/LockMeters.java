package io.distributedlock.metrics;

import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;

import io.distributedlock.InternalApi;
import io.distributedlock.metrics.LockStatistics.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;

import org.springframework.aop.framework.AopInfrastructureBean;

/**
 * The meters of locks, besides those of the observations. No meter has a lock key as a
 * tag, and the number of names is bounded.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class LockMeters implements MeterBinder, AopInfrastructureBean {

	private final LockStatistics statistics;

	private final Supplier<String> mode;

	/**
	 * Create meters.
	 * @param statistics the statistics that they show
	 * @param mode returns the kind of the store
	 */
	public LockMeters(LockStatistics statistics, Supplier<String> mode) {
		this.statistics = statistics;
		this.mode = mode;
	}

	@Override
	public void bindTo(MeterRegistry registry) {
		Tags tags = Tags.of("mode", this.mode.get());
		storeErrors(registry, tags.and("error", "unavailable"), LockStatistics::storeUnavailable);
		storeErrors(registry, tags.and("error", "refused"), LockStatistics::storeRefusals);
		this.statistics.forEachName((name) -> bind(registry, tags.and("name", name.name()), name));
	}

	private void storeErrors(MeterRegistry registry, Tags tags, ToDoubleFunction<LockStatistics> value) {
		FunctionCounter.builder("distributed.lock.store.errors", this.statistics, value)
			.tags(tags)
			.description("Calls of the lock store that failed")
			.register(registry);
	}

	private static void bind(MeterRegistry registry, Tags tags, LockStatistics.OfName statistics) {
		gauge(registry, "distributed.lock.active", tags, statistics, Counter.HELD, "Locks that this instance holds");
		gauge(registry, "distributed.lock.waiting", tags, statistics, Counter.WAITING,
				"Callers of this instance that ask or wait for a lock");
		FunctionCounter
			.builder("distributed.lock.attempts", statistics,
					(counted) -> counted.get(Counter.ACQUIRED) + counted.get(Counter.NOT_ACQUIRED))
			.tags(tags)
			.description("Attempts to acquire a lock that have ended")
			.register(registry);
		counter(registry, "distributed.lock.attempts.failed", tags, statistics, Counter.STORE_FAILED,
				"Attempts to acquire a lock that have failed because of the store");
		counter(registry, "distributed.lock.lost", tags, statistics, Counter.LOST,
				"Locks that ended before they were released");
		counter(registry, "distributed.lock.deadlocks", tags, statistics, Counter.DEADLOCKS,
				"Callers that gave way to end a deadlock");
		String renewals = "Renewals of locks";
		counter(registry, "distributed.lock.renewals", tags.and("outcome", "renewed"), statistics, Counter.RENEWED,
				renewals);
		counter(registry, "distributed.lock.renewals", tags.and("outcome", "failed"), statistics, Counter.NOT_RENEWED,
				renewals);
		String handOvers = "Locks that were taken over from another holder without ever being free";
		counter(registry, "distributed.lock.handovers", tags.and("type", "local"), statistics,
				Counter.HANDED_OVER_LOCALLY, handOvers);
		counter(registry, "distributed.lock.handovers", tags.and("type", "remote"), statistics,
				Counter.HANDED_OVER_REMOTELY, handOvers);
	}

	private static void gauge(MeterRegistry registry, String meter, Tags tags, LockStatistics.OfName statistics,
			Counter counter, String description) {
		Gauge.builder(meter, statistics, (counted) -> counted.get(counter))
			.tags(tags)
			.description(description)
			.register(registry);
	}

	private static void counter(MeterRegistry registry, String meter, Tags tags, LockStatistics.OfName statistics,
			Counter counter, String description) {
		FunctionCounter.builder(meter, statistics, (counted) -> counted.get(counter))
			.tags(tags)
			.description(description)
			.register(registry);
	}

}
