package io.distributedlock.job;

import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

import io.distributedlock.job.Firing.Kind;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.config.TaskExecutionOutcome.Status;

/**
 * A task that Spring has passed to its scheduler. It creates the {@link Firing} of each
 * execution, and tells when the next one is due. This class itself stands for a one-time
 * task, which has no due time that instances share. {@link PeriodicTask} and
 * {@link TriggeredTask} stand for tasks that repeat.
 */
class PlannedTask {

	private final TaskCode code;

	private final TaskScheduler scheduler;

	private volatile @Nullable ScheduledFuture<?> future;

	private volatile @Nullable Execution latest;

	private volatile boolean serial;

	/**
	 * Whether the last execution that was seen to end has thrown an exception.
	 */
	private volatile boolean throwing;

	/**
	 * The first due time after the last execution that was seen to end normally.
	 */
	private volatile long afterSuccess;

	PlannedTask(TaskCode code, TaskScheduler scheduler) {
		this.code = code;
		this.scheduler = scheduler;
	}

	final TaskCode code() {
		return this.code;
	}

	final TaskScheduler scheduler() {
		return this.scheduler;
	}

	/**
	 * Note that the scheduler executes one task at a time, and that Spring tracks which.
	 */
	final void markSerial() {
		this.serial = true;
	}

	final boolean isSerial() {
		return this.serial;
	}

	/**
	 * Return whether it is certain that no execution is in progress, even if one is due.
	 */
	final boolean isWaiting() {
		return this.serial && !this.code.isStarted();
	}

	final void scheduled(@Nullable ScheduledFuture<?> future) {
		this.future = future;
	}

	/**
	 * Return a replacement for the task that binds the firing of each execution to its
	 * thread.
	 */
	final Runnable wrapped() {
		return this.code.replacedBy(() -> {
			Firing firing = take();
			this.latest = new Execution(firing, Thread.currentThread());
			execute(firing);
		});
	}

	final void execute(Firing firing) {
		try (Firing.Scope _ = firing.enter()) {
			this.code.task().run();
		}
	}

	/**
	 * Return the firing of the current thread, which is in the code of this task.
	 * @param handedOver whether the scheduler has already planned the next execution
	 * @return the same firing for all calls of one execution, or null if the scheduler is
	 * not executing the task
	 */
	final @Nullable Firing firing(boolean handedOver) {
		Firing firing = executing(handedOver);
		if (firing == null || firing.kind() == Kind.MANUAL) {
			return firing;
		}
		Execution known = this.latest;
		if (known != null && known.thread() == Thread.currentThread() && known.isDueAt(firing.due())) {
			return known.firing();
		}
		this.latest = new Execution(firing, Thread.currentThread());
		return firing;
	}

	/**
	 * Return whether the execution for a due time is known to have begun.
	 */
	final boolean hasBegun(long due) {
		Execution known = this.latest;
		return known != null && known.isDueAt(due);
	}

	/**
	 * Return in how many milliseconds the scheduler will begin the next execution. It is
	 * not positive while the scheduler is late, or waits for the end of an execution.
	 */
	final OptionalLong delay() {
		ScheduledFuture<?> planned = this.future;
		return (planned != null) ? OptionalLong.of(planned.getDelay(TimeUnit.MILLISECONDS)) : OptionalLong.empty();
	}

	final boolean isExecuting() {
		return !hasEnded() && delay().orElse(1) <= 0;
	}

	final boolean isCancelled() {
		ScheduledFuture<?> planned = this.future;
		return planned != null && planned.isCancelled();
	}

	final boolean hasEnded() {
		ScheduledFuture<?> planned = this.future;
		return planned != null && planned.isDone();
	}

	/**
	 * Return whether the application has ended the task on purpose. A task that an
	 * exception has ended is not retired, so its runs count as missing.
	 */
	boolean isRetired() {
		return isCancelled();
	}

	boolean repeats() {
		return false;
	}

	/**
	 * Return the firing of an execution that begins now.
	 */
	Firing take() {
		return Firing.withoutDueTime(Kind.MANUAL);
	}

	/**
	 * Return a new firing for the execution that is in progress, or null if there is
	 * none.
	 */
	@Nullable Firing executing(boolean handedOver) {
		return (handedOver || delay().orElse(0) <= 0) ? take() : null;
	}

	/**
	 * Return a new firing for the latest cron time that has come, if there is one.
	 */
	Optional<Firing> latestCron() {
		return Optional.empty();
	}

	/**
	 * Return in how many milliseconds the due time after that of a firing comes, if that
	 * is known. It is not positive once that time has come.
	 */
	OptionalLong untilNext(Firing firing) {
		return OptionalLong.empty();
	}

	/**
	 * Return the first due time after the given time of day, or an estimate. This never
	 * waits for the scheduler.
	 */
	OptionalLong expectedAfter(long time) {
		return OptionalLong.empty();
	}

	/**
	 * Return when the next run of a job is due.
	 */
	OptionalLong nextDue(Progress progress) {
		return OptionalLong.empty();
	}

	/**
	 * Return the first time at which this task should have run a job, or will have to.
	 */
	OptionalLong firstMissing(Progress progress) {
		return OptionalLong.empty();
	}

	/**
	 * Return the due time of the first execution that has not had the chance to call its
	 * jobs. Either it has not begun, or an exception has ended it and all later ones.
	 * @param now the time by the clock of the store
	 */
	final OptionalLong firstOwed(long now) {
		OptionalLong pending = firstPending(now);
		Status status = this.code.status();
		// Keep the last outcome while an execution is in progress. Otherwise a task that
		// fails slowly would end its alert with each execution
		if (status != Status.STARTED) {
			this.throwing = status == Status.ERROR;
			if (!this.throwing) {
				this.afterSuccess = pending.orElse(now);
			}
		}
		return this.throwing ? OptionalLong.of(this.afterSuccess) : pending;
	}

	/**
	 * Return the due time of the first execution that is not known to have begun.
	 * @param now the time by the clock of the store
	 */
	OptionalLong firstPending(long now) {
		return OptionalLong.empty();
	}

	private record Execution(Firing firing, Thread thread) {

		/**
		 * Return whether this execution belongs to a due time. Half an interval is
		 * tolerated, because the due time of a fixed rate or delay is measured anew at
		 * each call.
		 */
		boolean isDueAt(long due) {
			return Math.abs(due - this.firing.due()) <= this.firing.task().interval() / 2;
		}

	}

}
