package io.distributedlock.job;

import java.lang.reflect.Method;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

import io.distributedlock.internal.FutureWaits;
import io.distributedlock.job.Firing.Kind;
import io.distributedlock.job.Firing.Task;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.TriggerContext;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.PeriodicTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;
import org.springframework.util.ClassUtils;

/**
 * A task with a {@link Trigger}, and the latest due times that the trigger has planned.
 * Several may be open: a scheduler that starts a thread for each execution plans the next
 * one at once, and may reject an execution.
 */
final class TriggeredTask extends PlannedTask {

	private static final int LIMIT = 64;

	/**
	 * The time between two runs, until a trigger of the application has planned two.
	 */
	private static final long ASSUMED_GAP = Duration.ofDays(1).toMillis();

	private final Task task = new Task(Kind.CRON, 0, 0);

	private final NavigableMap<Long, Plan> plans = new TreeMap<>();

	private final Trigger trigger;

	private final LongSupplier nanoTime;

	/**
	 * The clock that the scheduler passes to the trigger. {@code getClock()} would not
	 * do, because Spring's router of schedulers returns another one there.
	 */
	private final CompletableFuture<Clock> clock = new CompletableFuture<>();

	private final AtomicBoolean cronChecked = new AtomicBoolean();

	private @Nullable Plan last;

	private @Nullable Plan beforeLast;

	private long scheduledAt = Long.MAX_VALUE;

	private long longestGap;

	private boolean finished;

	TriggeredTask(TaskCode code, TaskScheduler scheduler, Trigger trigger, LongSupplier nanoTime) {
		super(code, scheduler);
		this.trigger = trigger;
		this.nanoTime = nanoTime;
	}

	/**
	 * Return a trigger for the scheduler that notes each due time. A {@code CronTrigger}
	 * keeps its type, because some schedulers read the expression from it.
	 */
	Trigger trigger() {
		if (!(this.trigger instanceof CronTrigger cron)) {
			return this::plan;
		}
		return new CronTrigger(cron.getExpression()) {

			@Override
			public @Nullable Instant nextExecution(TriggerContext context) {
				return plan(context);
			}

		};
	}

	/**
	 * Pass one of Spring's cron triggers to a check, as soon as the scheduler has shown
	 * its clock. Only the first call has an effect.
	 */
	@SuppressWarnings("FutureReturnValueIgnored")
	void checkCronOnce(BiConsumer<CronTrigger, Clock> check) {
		if (isPlainCron() && !this.cronChecked.getAndSet(true)) {
			this.clock.thenAccept((known) -> check.accept((CronTrigger) this.trigger, known));
		}
	}

	/**
	 * Return the trigger if Spring's {@link PeriodicTrigger} computes its times, or else
	 * null. A subclass with times of its own may give the same ones on all instances.
	 */
	@Nullable PeriodicTrigger periodicTrigger() {
		if (!(this.trigger instanceof PeriodicTrigger periodic)) {
			return null;
		}
		// A native image may hide the method
		Method times = ClassUtils.getMethodIfAvailable(periodic.getClass(), "nextExecution", TriggerContext.class);
		return (times == null || times.getDeclaringClass() == PeriodicTrigger.class) ? periodic : null;
	}

	private @Nullable Instant plan(TriggerContext context) {
		Instant due = this.trigger.nextExecution(context);
		add(due, context.getClock());
		this.clock.complete(context.getClock());
		return due;
	}

	private synchronized void add(@Nullable Instant due, Clock clock) {
		this.finished = due == null;
		if (due == null) {
			return;
		}
		Plan plan = new Plan(due, clock, this.nanoTime.getAsLong());
		if (this.last == null) {
			this.scheduledAt = Math.min(clock.millis(), plan.due - 1);
		}
		else {
			this.longestGap = Math.max(this.longestGap, plan.due - this.last.due);
		}
		this.beforeLast = this.last;
		this.last = plan;
		this.plans.put(plan.due, plan);
		if (this.plans.size() > LIMIT) {
			this.plans.pollFirstEntry();
		}
	}

	@Override
	boolean repeats() {
		return true;
	}

	@Override
	boolean isRetired() {
		return isCancelled() || (hasEnded() && isFinished());
	}

	private synchronized boolean isFinished() {
		return this.finished;
	}

	@Override
	synchronized Firing take() {
		Plan chosen = null;
		for (Plan plan : this.plans.values()) {
			if (!plan.taken && (chosen == null || hasCome(plan))) {
				chosen = plan;
			}
		}
		if (chosen == null) {
			return Firing.withoutDueTime(Kind.UNKNOWN);
		}
		chosen.taken = true;
		return firing(chosen);
	}

	@Override
	synchronized @Nullable Firing executing(boolean handedOver) {
		if (this.last != null && hasCome(this.last) && (handedOver || !this.finished)) {
			return firing(this.last);
		}
		return (handedOver && this.beforeLast != null) ? firing(this.beforeLast) : null;
	}

	/**
	 * Return the firing of an {@link OwedRunRetry}. The task must know the time
	 * {@link #now}.
	 */
	Firing attempt(long due, long previousStart) {
		return firing(due).asOwedRun(previousStart);
	}

	@Override
	synchronized Optional<Firing> latestCron() {
		long now = now().orElse(0);
		return JobDefinition.latest(this::cronAfter, now, now).stream().mapToObj(this::firing).findAny();
	}

	private Firing firing(long due) {
		return new Firing(this.task, due, () -> now().orElseThrow(), Instant.ofEpochMilli(due), this);
	}

	/**
	 * Return the time of day by the clock of the scheduler, once it has shown that clock.
	 */
	OptionalLong now() {
		return this.clock.isDone() ? OptionalLong.of(FutureWaits.join(this.clock).millis()) : OptionalLong.empty();
	}

	synchronized boolean wasScheduledAfter(long time) {
		return this.scheduledAt >= time;
	}

	private Firing firing(Plan plan) {
		return new Firing(this.task, plan.due, plan.clock::millis, Instant.ofEpochMilli(plan.due), this);
	}

	/**
	 * Return whether a planned time has come by either clock. The scheduler waits by the
	 * monotonic one, even if the time of day is set meanwhile.
	 */
	private boolean hasCome(Plan plan) {
		return (this.nanoTime.getAsLong() - plan.plannedAt) / 1_000_000 >= plan.delay - 1
				|| plan.clock.millis() >= plan.due;
	}

	@Override
	synchronized OptionalLong untilNext(Firing firing) {
		return plannedAfter(firing.due()).stream().map((next) -> next - firing.localTime()).findAny();
	}

	@Override
	synchronized OptionalLong nextDue(Progress progress) {
		return plannedAfter(Math.max(progress.now(), progress.settled()));
	}

	@Override
	synchronized OptionalLong firstMissing(Progress progress) {
		if (progress.running() && this.trigger instanceof PeriodicTrigger periodic && !periodic.isFixedRate()) {
			return OptionalLong.empty();
		}
		// The record shows whether a run is missing from before the startup of this
		// instance. Use today's expression for its time, as that may have changed
		LongStream beforeStart = progress.record()
			.numbers(JobRecord.NEXT)
			.filter((next) -> next > progress.settled() && next <= this.scheduledAt)
			.flatMap((next) -> cronAfter(next - 1).stream());
		return LongStream.concat(beforeStart, expectedAfter(Math.max(progress.settled(), this.scheduledAt)).stream())
			.min();
	}

	@Override
	synchronized OptionalLong firstPending(long now) {
		if (this.last == null || this.finished) {
			return OptionalLong.empty();
		}
		return hasBegun(this.last.due) ? expectedAfter(this.last.due) : OptionalLong.of(this.last.due);
	}

	/**
	 * The result is an estimate if the application has its own trigger. While an
	 * execution hangs, the scheduler plans nothing, and such a trigger must not be asked
	 * out of turn, because it may have state.
	 */
	@Override
	synchronized OptionalLong expectedAfter(long time) {
		OptionalLong planned = plannedAfter(time);
		if (this.last == null || isPlainCron()) {
			return planned;
		}
		long estimate = time + ((this.longestGap > 0) ? this.longestGap : ASSUMED_GAP);
		if (planned.isEmpty()) {
			return this.finished ? planned : OptionalLong.of(estimate);
		}
		boolean forgotten = this.plans.size() == LIMIT && time < this.plans.firstKey();
		return forgotten ? OptionalLong.of(Math.min(planned.getAsLong(), estimate)) : planned;
	}

	private OptionalLong plannedAfter(long time) {
		if (isPlainCron()) {
			return cronAfter(time);
		}
		Long planned = this.plans.higherKey(time);
		return (planned != null) ? OptionalLong.of(planned) : OptionalLong.empty();
	}

	private OptionalLong cronAfter(long time) {
		if (this.last == null || !isPlainCron()) {
			return OptionalLong.empty();
		}
		Instant after = Instant.ofEpochMilli(time);
		SimpleTriggerContext context = new SimpleTriggerContext(this.last.clock);
		context.update(after, after, after);
		Instant next = this.trigger.nextExecution(context);
		return (next != null) ? OptionalLong.of(next.toEpochMilli()) : OptionalLong.empty();
	}

	/**
	 * Return whether the trigger is one of Spring's for cron, which have no state.
	 */
	private boolean isPlainCron() {
		return this.trigger.getClass().getNestHost() == CronTrigger.class;
	}

	private static final class Plan {

		/**
		 * Replaces later due times. Triggers use {@link Instant#MAX} to say "never",
		 * which does not fit into milliseconds.
		 */
		private static final Instant NEVER = Instant.parse("9999-01-01T00:00:00Z");

		final long due;

		final Clock clock;

		final long plannedAt;

		final long delay;

		boolean taken;

		Plan(Instant due, Clock clock, long plannedAt) {
			this.due = due.isBefore(Instant.EPOCH) ? 0 : (due.isAfter(NEVER) ? NEVER : due).toEpochMilli();
			this.clock = clock;
			this.plannedAt = plannedAt;
			this.delay = this.due - clock.millis();
		}

	}

}
