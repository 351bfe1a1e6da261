package io.distributedlock.job;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

import io.distributedlock.LockLease;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockSpec;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.job.Firing.Kind;
import io.distributedlock.job.Firing.Task;
import io.distributedlock.memory.TimedMemoryLocks;
import io.distributedlock.store.LockStore;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;

import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.awaitility.Awaitility.await;

/**
 * Three instances with skewed clocks, late schedulers, long runs, crashes and requests to
 * start the job, in simulated time. The triggers, the steps of a run, the engine and the
 * store are the real ones. The system property {@code jobs.seed} chooses another seed
 * than 1.
 */
@Tag("full")
@Tag("secondary")
@Tag("boot-neutral")
class JobSimulationIntegrationTests {

	private static final long PERIOD = 60_000;

	private static final long TTL = 30_000;

	/**
	 * The engine renews in real time, so the simulation itself ends the lease after a
	 * crash.
	 */
	private static final LockSpec SPEC = LockSpec.of("job").withWaitTime(Duration.ZERO).withTtl(Duration.ofHours(1));

	private final Random random = new Random(Long.getLong("jobs.seed", 1));

	private final PriorityQueue<Event> events = new PriorityQueue<>(Comparator.comparingLong(Event::time));

	// Daylight saving time ends on the next day
	private volatile long now = Instant.parse("2026-10-24T00:00:00Z").toEpochMilli();

	private final LockStore memory = TimedMemoryLocks.create(this::nanoTime);

	@AutoClose("stop")
	private final LockTemplate locks = new LockTemplate(this.memory, LockSettings.defaults());

	private final List<Instance> instances = new ArrayList<>();

	private final List<CompletableFuture<Instant>> requests = new ArrayList<>();

	private final List<Instant> started = new ArrayList<>();

	private final List<Instant> ran = new ArrayList<>();

	private final Set<Instant> firedWhileIdle = new HashSet<>();

	private boolean busy;

	private long lastEnd;

	private int crashes;

	@Test
	@Scheduled(cron = "0 * * * * *", zone = "Europe/Vienna")
	void noDueTimeRunsTwiceOrIsLeftOut(TestInfo test) {
		simulate(test, false, 12_000);
		assertThat(this.firedWhileIdle.size()).isGreaterThan(10_000);
		assertThat(this.ran.size() - Set.copyOf(this.ran).size()).as("repeated runs").isZero();
		this.ran.forEach(this.firedWhileIdle::remove);
		this.started.forEach(this.firedWhileIdle::remove);
		assertThat(this.firedWhileIdle).as("left out").isEmpty();
	}

	@Test
	@Scheduled(fixedDelay = PERIOD)
	void idleJobRunsExactlyIfItsDelayIsOver(TestInfo test) {
		simulate(test, true, 2000);
		assertThat(this.ran.size()).isGreaterThan(1000);
	}

	private void simulate(TestInfo test, boolean delay, int periods) {
		this.locks.start();
		JobDefinition job = new JobDefinition(test.getTestMethod().orElseThrow(), getClass(), UnaryOperator.identity(),
				null, Duration.ZERO);
		for (int i = 0; i < 3; i++) {
			new Instance(job, delay).plan();
		}
		long end = this.now + periods * PERIOD;
		after(0, () -> requestStarts(end - 20 * PERIOD));
		while (this.now < end) {
			Event event = this.events.remove();
			this.now = event.time();
			event.action().run();
		}
		assertThat(this.crashes).isGreaterThan(periods / 200);
		assertThat(CompletableFuture.allOf(this.requests.toArray(CompletableFuture[]::new)).exceptionally((ex) -> null))
			.succeedsWithin(Duration.ofMinutes(1));
		assertThat(this.requests.stream().filter((answer) -> !answer.isCompletedExceptionally()))
			.map(CompletableFuture::join)
			.hasSizeBetween(periods / 200, this.requests.size() - periods / 200)
			.containsExactlyInAnyOrderElementsOf(this.started);
	}

	/**
	 * Ask one or more instances at once to start the job, and do so again later.
	 */
	private void requestStarts(long end) {
		int[] runs = { 0 };
		for (Instance instance : this.instances) {
			if (this.random.nextBoolean()) {
				instance.request(() -> assertThat(++runs[0]).as("runs for simultaneous requests").isOne());
			}
		}
		long pause = 1 + this.random.nextLong(40 * PERIOD);
		if (this.now + pause < end) {
			after(pause, () -> requestStarts(end));
		}
	}

	private long nanoTime() {
		return this.now * 1_000_000;
	}

	private void after(long millis, Runnable action) {
		this.events.add(new Event(this.now + Math.max(millis, 0), action));
	}

	private long mostlyShort(long longest) {
		return this.random.nextLong((this.random.nextInt(20) == 0) ? longest : 30);
	}

	private record Event(long time, Runnable action) {

	}

	private final class Instance {

		private final JobSimulationIntegrationTests world = JobSimulationIntegrationTests.this;

		// Equal clocks let instances race between their steps
		private final long skew = this.world.random.nextBoolean() ? 0 : this.world.random.nextLong(-5 * PERIOD, PERIOD);

		private final JobDefinition job;

		private final boolean delay;

		private final JobRegistry jobs = new JobRegistry(() -> this.world.locks, () -> Duration.ofMinutes(1),
				() -> Duration.ZERO, this.world::nanoTime);

		private final ManualScheduler manual = new ManualScheduler(
				() -> Instant.ofEpochMilli(this.world.now + this.skew));

		private final ManualScheduler.Entry entry;

		/**
		 * Is told if the request that is being executed starts a run.
		 */
		private Runnable onStart;

		Instance(JobDefinition job, boolean delay) {
			this.job = job;
			this.delay = delay;
			this.jobs.add(job, Instance.class, SPEC, false);
			KeyHistory history = this.jobs.history("job").ofKey("job");
			TaskCode code = TaskCode.of(this::fire);
			if (delay) {
				PlannedTask task = new PeriodicTask(code, this.manual, new Task(Kind.DELAY, 0, PERIOD), Duration.ZERO,
						this.world::nanoTime);
				history.addOwn(task);
				this.manual.scheduleWithFixedDelay(task.wrapped(), Instant.EPOCH, Duration.ofMillis(PERIOD));
			}
			else {
				TriggeredTask task = new TriggeredTask(code, this.manual,
						new CronTrigger("0 * * * * *", ZoneId.of("Europe/Vienna")), this.world::nanoTime);
				history.addOwn(task);
				this.manual.schedule(task.wrapped(), task.trigger());
			}
			this.entry = this.manual.entries.get(0);
			this.world.instances.add(this);
		}

		void request(Runnable onStart) {
			CompletableFuture<Instant> answer = this.jobs.starter().start("job");
			this.world.requests.add(answer);
			await().pollInSameThread()
				.pollDelay(Duration.ZERO)
				.pollInterval(Duration.ofMillis(1))
				.atMost(Duration.ofMinutes(1))
				.until(() -> answer.isDone() || this.manual.entries.size() > 1);
			if (this.manual.entries.size() > 1) {
				Runnable task = this.manual.entries.remove(1).task;
				after(mostlyShort(PERIOD), () -> {
					this.onStart = onStart;
					task.run();
				});
			}
			if (this.world.random.nextInt(10) == 0) {
				after(this.world.random.nextInt(50), () -> answer.cancel(false));
			}
		}

		private void startOnRequest(JobRun run, Runnable onStart) {
			Optional<LockLease> lease = this.world.locks.tryAcquire(SPEC);
			lease.ifPresent(LockLease::detach);
			if (lease.isPresent() && succeeds(run, run.claim(List.of(lease.get())))) {
				assertThat(this.world.busy).as("another run").isFalse();
				this.world.busy = true;
				this.world.started.add(run.firing().dueTime());
				onStart.run();
				after(mostlyShort(3 * PERIOD), () -> finish(run, lease.get()));
			}
			else {
				lease.ifPresentOrElse(LockLease::release, () -> succeeds(run,
						CompletableFuture.failedFuture(new LockNotAcquiredException("job", Duration.ZERO, null))));
			}
		}

		void plan() {
			after((this.delay ? PERIOD : this.entry.due.toEpochMilli() - this.skew - this.world.now)
					+ mostlyShort(10 * PERIOD), this.entry.task);
		}

		private void fire() {
			JobRun run = this.jobs.begin(this.job, SPEC, Firing.current(null), OnStoreFailure.THROW, true);
			if (run.firing().request() != null) {
				Runnable onStart = this.onStart;
				if (succeeds(run, run.prepare())) {
					after(this.world.random.nextInt(20), () -> startOnRequest(run, onStart));
				}
				return;
			}
			boolean idle = !this.world.busy;
			int runs = runs();
			if (succeeds(run, run.prepare())) {
				after(this.world.random.nextInt(20), () -> acquire(run, idle && runs == runs()));
			}
			else {
				decided(idle, false);
			}
		}

		private int runs() {
			return this.world.ran.size() + this.world.started.size();
		}

		private void acquire(JobRun run, boolean idle) {
			Optional<LockLease> lease = this.world.locks.tryAcquire(SPEC);
			lease.ifPresent(LockLease::detach);
			boolean claimed = lease.isPresent() && succeeds(run, run.claim(List.of(lease.get())));
			decided(idle, claimed);
			if (claimed) {
				assertThat(this.world.busy).as("another run").isFalse();
				this.world.busy = true;
				this.world.ran.add(this.entry.due);
				after(mostlyShort(3 * PERIOD), () -> end(run, lease.get()));
			}
			else {
				lease.ifPresent(LockLease::release);
			}
		}

		private void decided(boolean idle, boolean runs) {
			if (idle) {
				this.world.firedWhileIdle.add(this.entry.due);
			}
			if (this.delay && (idle || runs)) {
				assertThat(runs).isEqualTo(this.world.now >= this.world.lastEnd + PERIOD);
			}
			if (!runs) {
				this.entry.planNext();
				plan();
			}
		}

		private void end(JobRun run, LockLease lease) {
			if (this.world.random.nextInt(50) == 0) {
				this.world.crashes++;
				this.world.instances.remove(this);
				after(TTL, () -> {
					lease.release();
					this.world.busy = false;
				});
				after(mostlyShort(5 * PERIOD), () -> new Instance(this.job, this.delay).plan());
				return;
			}
			finish(run, lease);
			this.world.lastEnd = this.world.now;
			this.entry.planNext();
			plan();
		}

		private void finish(JobRun run, LockLease lease) {
			run.finish(null).join();
			lease.release();
			run.released().join();
			this.world.busy = false;
		}

		private boolean succeeds(JobRun run, CompletableFuture<?> step) {
			try {
				JobRegistry.await(step);
				return true;
			}
			catch (LockNotAcquiredException ex) {
				assertThatNoException().isThrownBy(() -> run.refused(ex));
				return false;
			}
		}

	}

}
