package io.distributedlock.engine;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

import io.distributedlock.internal.PrintableLog;

/**
 * The monotonic clock of the engine, by which all leases are counted. It may stand still
 * while the machine is suspended. The time of day does not, so afterwards the two clocks
 * have drifted apart.
 * <p>
 * They also drift apart when the time of day is set. So a gap never ends a lease. It is a
 * reason to ask the store before the lease is trusted again.
 */
final class LockClock {

	private static final PrintableLog logger = PrintableLog.of(LockClock.class);

	/**
	 * By how much the clocks may drift apart without a gap. The time of day has a
	 * resolution of 1 ms, and on some systems of 16 ms.
	 */
	private static final long TOLERANCE = Duration.ofMillis(20).toNanos();

	private static final int MAX_LOOKS = 10;

	private final LongSupplier nanoTime;

	private final LongSupplier currentTimeMillis;

	private volatile Gap latest;

	LockClock() {
		this(System::nanoTime, System::currentTimeMillis);
	}

	LockClock(LongSupplier nanoTime, LongSupplier currentTimeMillis) {
		this.nanoTime = nanoTime;
		this.currentTimeMillis = currentTimeMillis;
		this.latest = new Gap(0, difference(), nanoTime());
	}

	long nanoTime() {
		return this.nanoTime.getAsLong();
	}

	/**
	 * Convert a monotonic time to milliseconds since 1970, for other instances.
	 */
	long timeOfDayAt(long time) {
		return TimeUnit.NANOSECONDS.toMillis(time + this.latest.difference());
	}

	/**
	 * Return how many gaps were noticed.
	 */
	int gaps() {
		return this.latest.number();
	}

	/**
	 * Return whether there was no gap after the given time.
	 */
	boolean hasRunSince(long time) {
		Gap gap = this.latest;
		if (Math.abs(difference() - gap.difference()) > TOLERANCE) {
			gap = look();
		}
		return time - gap.noticedAt() >= 0;
	}

	private long difference() {
		return TimeUnit.MILLISECONDS.toNanos(this.currentTimeMillis.getAsLong()) - nanoTime();
	}

	/**
	 * Compare the clocks again, as this thread may have paused between the two readings.
	 */
	private synchronized Gap look() {
		for (int i = 0; i < MAX_LOOKS; i++) {
			long before = nanoTime();
			long difference = difference();
			long now = nanoTime();
			if (now - before < TOLERANCE / 2) {
				long gap = difference - this.latest.difference();
				if (Math.abs(gap) > TOLERANCE) {
					logger.info(("This machine was suspended, or its clock was set: the time of day is %d ms off the "
							+ "monotonic clock. Asking the store which locks are still held.")
						.formatted(Duration.ofNanos(gap).toMillis()));
					this.latest = new Gap(this.latest.number() + 1, difference, now);
				}
				break;
			}
		}
		return this.latest;
	}

	/**
	 * A gap between the clocks.
	 *
	 * @param number the number of this gap
	 * @param difference the time of day minus the monotonic time since then
	 * @param noticedAt when it was noticed, by the monotonic clock
	 */
	private record Gap(int number, long difference, long noticedAt) {

	}

}
