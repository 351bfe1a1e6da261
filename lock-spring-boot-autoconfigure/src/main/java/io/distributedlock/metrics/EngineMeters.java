package io.distributedlock.metrics;

import java.util.HashMap;
import java.util.Map;

import io.distributedlock.InternalApi;
import io.distributedlock.engine.LockTemplate;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;

import org.springframework.aop.framework.AopInfrastructureBean;

/**
 * Gauges of an outage and of the oldest held locks. They read the engine at each scrape,
 * so they add no work to a call.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class EngineMeters implements MeterBinder, AopInfrastructureBean {

	private final LockStatistics statistics;

	private final LockTemplate locks;

	private final LeaderKeys leaders;

	private final SharedReading<Map<String, Double>> oldestHolds = new SharedReading<>(this::readOldestHolds);

	/**
	 * Create the meters.
	 * @param statistics knows the names of the locks
	 * @param locks the locks
	 * @param leaders the locks whose age does not count
	 */
	public EngineMeters(LockStatistics statistics, LockTemplate locks, LeaderKeys leaders) {
		this.statistics = statistics;
		this.locks = locks;
		this.leaders = leaders;
	}

	@Override
	public void bindTo(MeterRegistry registry) {
		Tags tags = Tags.of("mode", this.locks.store().mode());
		Gauge.builder("distributed.lock.store.outage", this.locks, (it) -> it.hasOutage() ? 1 : 0)
			.tags(tags)
			.description("1 from a call that got no reply until the store works again")
			.register(registry);
		this.statistics.forEachName((name) -> bindOldest(registry, tags, name.name()));
	}

	/**
	 * Register a plain gauge. A time gauge would have another unit, and so another name,
	 * over OTLP.
	 */
	private void bindOldest(MeterRegistry registry, Tags tags, String name) {
		Gauge.builder("distributed.lock.active.oldest", this.oldestHolds, (it) -> it.get().getOrDefault(name, 0.0))
			.tags(tags.and("name", name))
			.baseUnit("seconds")
			.description("The age of the oldest lock that this instance holds")
			.register(registry);
	}

	private Map<String, Double> readOldestHolds() {
		Map<String, Double> seconds = new HashMap<>();
		// All names beyond the limit share one tag
		this.locks.oldestHolds(this.leaders::contains)
			.forEach((name, age) -> seconds.merge(this.statistics.of(name).name(), age.toNanos() / 1e9, Math::max));
		return seconds;
	}

}
