package io.distributedlock.metrics;

import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import io.distributedlock.engine.LockAttempt;
import io.distributedlock.engine.LockHold;
import io.distributedlock.engine.LockListener;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;

/**
 * The keys that callers of this instance have recently waited for most. This is a bounded
 * sketch of {@value #CAPACITY} keys: a new key replaces the one with the least waiting
 * time, and takes over that time as its possible error (the <em>space-saving</em>
 * algorithm of Metwally, Agrawal and El Abbadi). A key with more than a
 * {@value #CAPACITY}th of all waiting time is always in it.
 * <p>
 * All times lose half their weight in five minutes. Calls that find the lock free cost
 * nothing here.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class HotKeys implements LockListener, AopInfrastructureBean {

	static final int CAPACITY = 256;

	private static final int MAX_KEY_LENGTH = 512;

	private static final double HALF_LIFE = Duration.ofMinutes(5).toNanos();

	private static final long DECAY_INTERVAL = Duration.ofSeconds(10).toNanos();

	private final LongSupplier nanoTime;

	private final Map<String, Watched> watched = new HashMap<>();

	private long decayedAt;

	/**
	 * Create an empty sketch.
	 */
	public HotKeys() {
		this(System::nanoTime);
	}

	HotKeys(LongSupplier nanoTime) {
		this.nanoTime = nanoTime;
		this.decayedAt = nanoTime.getAsLong();
	}

	@Override
	public void acquired(LockAttempt attempt, LockHold hold, Duration waited) {
		addIfContended(attempt, waited);
	}

	@Override
	public void notAcquired(LockAttempt attempt, @Nullable LockException failure, Duration waited) {
		addIfContended(attempt, waited);
	}

	@Override
	public void entered(LockAttempt attempt, Duration waited) {
		addIfContended(attempt, waited);
	}

	private void addIfContended(LockAttempt attempt, Duration waited) {
		if (attempt.isContended()) {
			add(attempt.key(), attempt.name(), waited);
		}
	}

	private synchronized void add(String fullKey, String name, Duration waited) {
		decay();
		String key = (fullKey.length() <= MAX_KEY_LENGTH) ? fullKey : fullKey.substring(0, MAX_KEY_LENGTH) + "…";
		Watched entry = this.watched.get(key);
		if (entry == null) {
			entry = new Watched(name);
			if (this.watched.size() >= CAPACITY) {
				Map.Entry<String, Watched> least = Collections.min(this.watched.entrySet(),
						Comparator.comparingDouble((each) -> each.getValue().waited));
				this.watched.remove(least.getKey());
				entry.error = least.getValue().waited;
				entry.waited = entry.error;
			}
			this.watched.put(key, entry);
		}
		entry.waited += waited.toNanos();
		entry.waits++;
	}

	private void decay() {
		long now = this.nanoTime.getAsLong();
		long elapsed = now - this.decayedAt;
		if (elapsed >= DECAY_INTERVAL) {
			this.decayedAt = now;
			double factor = Math.pow(0.5, elapsed / HALF_LIFE);
			this.watched.values().forEach((entry) -> entry.decay(factor));
			this.watched.values().removeIf((entry) -> entry.waited < 1);
		}
	}

	/**
	 * Return the keys with the most waiting time.
	 * @param limit the most keys to return
	 * @return the keys, the most waiting time first
	 */
	public synchronized List<HotKey> top(int limit) {
		decay();
		return this.watched.entrySet()
			.stream()
			.map((entry) -> entry.getValue().describe(entry.getKey()))
			.sorted(Comparator.comparing(HotKey::waited).reversed())
			.limit(limit)
			.toList();
	}

	/**
	 * A key and its recent waiting time.
	 *
	 * @param key the key, cut if it is very long
	 * @param name the name of a lock with that key
	 * @param waited the recent waiting time of all callers together
	 * @param error how much of that time may belong to other keys
	 * @param waits about how many callers have waited
	 * @since 0.1.0
	 */
	public record HotKey(String key, String name, Duration waited, Duration error, long waits) {

	}

	/**
	 * The waiting time of one key in nanoseconds, its possible error, and its waits.
	 */
	private static final class Watched {

		private final String name;

		private double waited;

		private double error;

		private double waits;

		private Watched(String name) {
			this.name = name;
		}

		void decay(double factor) {
			this.waited *= factor;
			this.error *= factor;
			this.waits *= factor;
		}

		HotKey describe(String key) {
			return new HotKey(key, this.name, Duration.ofNanos((long) this.waited), Duration.ofNanos((long) this.error),
					Math.round(this.waits));
		}

	}

}
