package io.distributedlock.job;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

import io.distributedlock.LockSpec;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.internal.PrintableLog;
import io.distributedlock.internal.Sweep;
import io.distributedlock.internal.Warnings;
import io.distributedlock.job.Firing.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Warns once of a run that holds up its schedule and has lasted for a minute, and for
 * twice as long as the previous run. The lock of such a run is renewed, so the job stops
 * on all instances without any failure.
 * <p>
 * A timer looks at the runs, because nothing else may happen: the run can block the only
 * thread of the scheduler, and a fixed delay fires only after the run's end.
 */
final class HungRuns {

	private static final PrintableLog logger = PrintableLog.of(HungRuns.class);

	private static final long SHORTEST_MILLIS = Duration.ofMinutes(1).toMillis();

	private static final long CHECK_INTERVAL = Duration.ofSeconds(1).toNanos();

	/**
	 * The calls in progress, and whether each has had its warning.
	 */
	private final Map<Watched, Boolean> watched = new ConcurrentHashMap<>();

	/**
	 * The milliseconds of each job's longest call on this instance. They stand in for the
	 * previous run if no record has it. The last call would not do, as it may have
	 * skipped the run.
	 */
	private final Map<JobDefinition, Long> longestCalls = new ConcurrentHashMap<>();

	private final LongSupplier nanoTime;

	private final Warnings warnings;

	private final Function<LockSpec, @Nullable Duration> limits;

	private final Sweep sweep;

	/**
	 * Create an instance.
	 * @param limits returns the {@code maxHold} that applies to a lock, if any
	 */
	HungRuns(LongSupplier nanoTime, Warnings warnings, Function<LockSpec, @Nullable Duration> limits) {
		this.limits = limits;
		this.nanoTime = nanoTime;
		this.warnings = warnings;
		this.sweep = new Sweep(LockTimer.SHARED, nanoTime, this::check);
	}

	/**
	 * Watch a call of a job.
	 * @param thread has the thread that runs the call, for as long as there is one
	 * @return ends the watch
	 */
	Runnable watch(JobDefinition job, LockSpec spec, Firing firing, @Nullable JobRun run,
			AtomicReference<@Nullable Thread> thread) {
		Watched call = new Watched(job, spec, firing, run, this.nanoTime.getAsLong(), thread);
		this.watched.put(call, false);
		this.sweep.by(call.start() + CHECK_INTERVAL);
		return () -> {
			this.watched.remove(call);
			this.longestCalls.merge(job, elapsedMillis(call), Math::max);
		};
	}

	void check() {
		if (this.watched.containsValue(false)) {
			this.sweep.by(this.nanoTime.getAsLong() + CHECK_INTERVAL);
		}
		for (Watched call : List.copyOf(this.watched.keySet())) {
			long elapsed = elapsedMillis(call);
			if (elapsed >= SHORTEST_MILLIS && elapsed >= 2 * previousMillis(call) && call.holdsUpSchedule(elapsed)
					&& this.watched.replace(call, false, true)) {
				this.warnings.warnOfHang(logger,
						("Job '%s' has been running for %d s, and holds up its schedule. If it hangs, restart this "
								+ "instance, and give its calls timeouts. %s")
							.formatted(call.spec().key(), elapsed / 1000, limit(call, elapsed)),
						"hung " + call.spec().name(), call.thread()::get);
			}
		}
	}

	/**
	 * Say when the lock of a run will end, or how to make it end.
	 */
	private String limit(Watched call, long elapsed) {
		Duration maxHold = this.limits.apply(call.spec());
		if (maxHold == null) {
			return "To let other instances go on after a hang, set its maxHold far above its slowest run: "
					+ "a run that exceeds it goes on without its lock, and its later commits are rolled back.";
		}
		long rest = maxHold.toMillis() - elapsed;
		return (rest > 0) ? "Its lock will end within %d s, when its maxHold is over.".formatted((rest + 999) / 1000)
				: "Its maxHold is over, so its lock has ended, and another instance may run the job.";
	}

	private long elapsedMillis(Watched call) {
		return (this.nanoTime.getAsLong() - call.start()) / 1_000_000;
	}

	private long previousMillis(Watched call) {
		OptionalLong recorded = (call.run() != null) ? call.run().previousDuration() : OptionalLong.empty();
		return recorded.orElse(this.longestCalls.getOrDefault(call.job(), 0L));
	}

	private record Watched(JobDefinition job, LockSpec spec, Firing firing, @Nullable JobRun run, long start,
			AtomicReference<@Nullable Thread> thread) {

		/**
		 * Return whether the job has become due again since this call began: by its own
		 * schedule, or by that of a task that calls it.
		 */
		boolean holdsUpSchedule(long elapsed) {
			long now = this.firing.localTime();
			// A scheduler may fire a little before the due time that the call runs for
			long since = Math.max(now - elapsed, (this.firing.kind() == Kind.CRON) ? this.firing.due() : 0);
			Stream<PlannedTask> tasks = (this.run != null) ? this.run.history().tasks()
					: Stream.ofNullable(this.firing.source());
			return this.job.isDueBetween(since, now)
					|| tasks.anyMatch((task) -> task.expectedAfter(since).orElse(Long.MAX_VALUE) <= now);
		}

	}

}
