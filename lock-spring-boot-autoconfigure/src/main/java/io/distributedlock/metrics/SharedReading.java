package io.distributedlock.metrics;

import java.time.Duration;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

import org.jspecify.annotations.Nullable;

/**
 * Caches a costly value briefly, so that the gauges of one scrape read it only once.
 *
 * @param <T> the type of the value
 */
final class SharedReading<T> {

	private static final long FRESH = Duration.ofMillis(500).toNanos();

	private final Supplier<T> source;

	private final LongSupplier nanoTime;

	private volatile @Nullable Reading<T> last;

	SharedReading(Supplier<T> source) {
		this(source, System::nanoTime);
	}

	SharedReading(Supplier<T> source, LongSupplier nanoTime) {
		this.source = source;
		this.nanoTime = nanoTime;
	}

	T get() {
		Reading<T> reading = this.last;
		if (reading == null || this.nanoTime.getAsLong() - reading.endedAt() > FRESH) {
			reading = new Reading<>(this.source.get(), this.nanoTime.getAsLong());
			this.last = reading;
		}
		return reading.value();
	}

	private record Reading<T>(T value, long endedAt) {

	}

}
