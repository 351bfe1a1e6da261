package io.distributedlock.metrics;

import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

import io.distributedlock.FenceListener;
import io.distributedlock.InternalApi;
import io.distributedlock.LockFailure;
import io.distributedlock.LockFailureListener;
import io.distributedlock.metrics.IncidentRegistry.Incident;
import io.distributedlock.metrics.IncidentRegistry.IncidentType;
import io.micrometer.core.instrument.Clock;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;

import org.springframework.aop.framework.AopInfrastructureBean;

/**
 * Gauges with the time of the latest incident of each type. A counter would hide the
 * events before its first scrape, and an age would no longer be true once its instance
 * has died.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class IncidentMeters implements MeterBinder, LockFailureListener, FenceListener, AopInfrastructureBean {

	private final LockStatistics statistics;

	private final Supplier<String> mode;

	/**
	 * Create the meters.
	 * @param statistics reports the incidents of the engine
	 * @param mode returns the kind of the store
	 */
	public IncidentMeters(LockStatistics statistics, Supplier<String> mode) {
		this.statistics = statistics;
		this.mode = mode;
	}

	@Override
	public void bindTo(MeterRegistry registry) {
		Tags tags = Tags.of("mode", this.mode.get());
		Clock clock = registry.config().clock();
		Map<Incident, Long> latest = new ConcurrentHashMap<>();
		this.statistics.incidents().observe((incident) -> {
			if (latest.put(incident, clock.wallTime()) == null) {
				Gauge.builder("distributed.lock.incident.last", () -> latest.getOrDefault(incident, 0L) / 1000.0)
					.tags(tags.and("name", incident.name(), "type", incident.type().name().toLowerCase(Locale.ROOT)))
					.baseUnit("seconds")
					.description("When the latest incident of this type happened, since 1970")
					.register(registry);
			}
		});
	}

	@Override
	public void onFailure(LockFailure failure) {
		if (failure.outcome() == LockFailure.Outcome.UNLOCKED) {
			report(IncidentType.UNLOCKED, failure.lockName());
		}
	}

	@Override
	public void fenceRefused(String name) {
		report(IncidentType.FENCE, name);
	}

	private void report(IncidentType type, String name) {
		this.statistics.incidents().report(type, this.statistics.of(name).name());
	}

}
