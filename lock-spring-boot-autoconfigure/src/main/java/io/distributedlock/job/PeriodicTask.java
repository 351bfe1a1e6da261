package io.distributedlock.job;

import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

import io.distributedlock.job.Firing.Kind;
import io.distributedlock.job.Firing.Task;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.TaskScheduler;

/**
 * A task with a fixed rate or delay. Like its scheduler, it counts by the monotonic
 * clock: its own times are milliseconds since it was scheduled.
 */
final class PeriodicTask extends PlannedTask {

	private final Task task;

	private final LongSupplier nanoTime;

	private final long origin;

	private final long first;

	private final AtomicLong executions = new AtomicLong();

	PeriodicTask(TaskCode code, TaskScheduler scheduler, Task task, Duration initialDelay, LongSupplier nanoTime) {
		super(code, scheduler);
		this.task = task;
		this.nanoTime = nanoTime;
		this.origin = nanoTime.getAsLong();
		this.first = Math.max(JobDefinition.bounded(initialDelay), 0);
	}

	@Override
	boolean repeats() {
		return true;
	}

	@Override
	Firing take() {
		return firing(isRate() ? this.first + interval() * this.executions.getAndIncrement()
				: elapsed() + Math.min(delay().orElse(0), 0));
	}

	@Override
	@Nullable Firing executing(boolean handedOver) {
		long delay = delay().orElse(0);
		if (delay > 0 && !handedOver) {
			return null;
		}
		long planned = elapsed() + delay;
		if (!isRate()) {
			return firing(Math.min(planned, elapsed()));
		}
		long period = Math.round((double) (planned - this.first) / interval()) - ((delay > 0) ? 1 : 0);
		return firing(this.first + interval() * Math.max(period, 0));
	}

	private Firing firing(long due) {
		return new Firing(this.task, due, isRate() ? this::elapsed : System::currentTimeMillis,
				scheduler().getClock().instant().minusMillis(elapsed() - due), this);
	}

	@Override
	OptionalLong untilNext(Firing firing) {
		return OptionalLong.of(firing.due() + interval() - elapsed());
	}

	@Override
	OptionalLong expectedAfter(long time) {
		return OptionalLong.of(time + interval());
	}

	@Override
	OptionalLong nextDue(Progress progress) {
		return OptionalLong.of(Math.max(inStore(this.first, progress.now()), progress.last(this.task) + interval()));
	}

	/**
	 * Each instance has its own timer. So a run is missing only when the timer of this
	 * instance has fired after the interval was over.
	 */
	@Override
	OptionalLong firstMissing(Progress progress) {
		long start = inStore(this.first, progress.now());
		long last = progress.last(this.task);
		if (isRate()) {
			long earliest = Math.max(last + interval() - DueTimeClaims.tolerance(interval()), progress.end());
			return OptionalLong.of(start + interval() * Math.max(-Math.floorDiv(start - earliest, interval()), 0));
		}
		if (progress.running()) {
			return OptionalLong.empty();
		}
		long earliest = Math.max(Math.max(last, progress.end()) + interval(), start);
		long planned = progress.now() + delay().orElse(interval());
		return OptionalLong.of(Math.min(Math.max(planned, earliest), earliest + interval()));
	}

	@Override
	OptionalLong firstPending(long now) {
		long planned = elapsed() + delay().orElse(interval());
		if (!hasBegun(planned)) {
			return OptionalLong.of(inStore(planned, now));
		}
		return isRate() ? OptionalLong.of(inStore(planned + interval(), now)) : OptionalLong.empty();
	}

	private long inStore(long time, long now) {
		return now + time - elapsed();
	}

	private long elapsed() {
		return (this.nanoTime.getAsLong() - this.origin) / 1_000_000;
	}

	private long interval() {
		return this.task.interval();
	}

	private boolean isRate() {
		return this.task.kind() == Kind.RATE;
	}

}
