package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Delayed;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.concurrent.ConcurrentTaskScheduler;
import org.springframework.scheduling.support.SimpleTriggerContext;

/**
 * A scheduler whose tasks fire when a test says so.
 */
final class ManualScheduler extends ConcurrentTaskScheduler {

	final List<Entry> entries = new CopyOnWriteArrayList<>();

	volatile @Nullable RuntimeException failure;

	ManualScheduler(InstantSource clock) {
		super((ScheduledExecutorService) null);
		setClock(clock.withZone(ZoneOffset.UTC));
	}

	void fire(String method) {
		entries(method).forEach(Entry::fire);
	}

	Stream<Entry> entries(String method) {
		return this.entries.stream().filter((entry) -> entry.task.toString().endsWith("." + method));
	}

	@Override
	public ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
		if (this.failure != null) {
			throw this.failure;
		}
		Entry entry = new Entry(task, trigger);
		this.entries.add(entry);
		return entry;
	}

	@Override
	public ScheduledFuture<?> schedule(Runnable task, Instant start) {
		// Like a real scheduler, which needs the delay. A test may let the clock fail
		getClock().instant();
		return schedule(task, (context) -> (context.lastCompletion() != null) ? null : start);
	}

	@Override
	public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
		return scheduleAtFixedRate(task, getClock().instant(), period);
	}

	@Override
	public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant start, Duration period) {
		return schedule(task, (context) -> (context.lastCompletion() != null)
				? context.lastScheduledExecution().plus(period) : start);
	}

	@Override
	public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant start, Duration delay) {
		return schedule(task,
				(context) -> (context.lastCompletion() != null) ? context.lastCompletion().plus(delay) : start);
	}

	final class Entry extends CompletableFuture<Void> implements ScheduledFuture<Void> {

		final Runnable task;

		private final Trigger trigger;

		private final SimpleTriggerContext context = new SimpleTriggerContext(getClock());

		volatile Instant due;

		Entry(Runnable task, Trigger trigger) {
			this.task = task;
			this.trigger = trigger;
			this.due = trigger.nextExecution(this.context);
		}

		@Override
		public long getDelay(TimeUnit unit) {
			return (this.due != null) ? unit.convert(Duration.between(getClock().instant(), this.due)) : 0;
		}

		@Override
		public int compareTo(Delayed other) {
			return Long.compare(getDelay(TimeUnit.MILLISECONDS), other.getDelay(TimeUnit.MILLISECONDS));
		}

		void fire() {
			try {
				this.task.run();
			}
			finally {
				planNext();
			}
		}

		void planNext() {
			this.context.update(this.due, this.due, getClock().instant());
			this.due = this.trigger.nextExecution(this.context);
		}

	}

}
