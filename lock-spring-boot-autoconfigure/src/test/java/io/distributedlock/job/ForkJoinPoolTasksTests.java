package io.distributedlock.job;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

import io.distributedlock.LockFailureListener;
import io.distributedlock.ScheduledLock;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ConcurrentTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Jobs that a task of a {@code ForkJoinPool} calls. Two instances get the same task, one
 * after the other. A repeating task fires at once, and then only after an hour.
 */
@Tag("internals")
class ForkJoinPoolTasksTests {

	private static final String WARNING = "is called by a task whose due times are unknown";

	@RegisterExtension
	final OwnLog log = new OwnLog();

	private final LockStore store = new MemoryLockStore();

	private final AtomicInteger runs = new AtomicInteger();

	private final AtomicInteger skips = new AtomicInteger();

	private final List<GenericApplicationContext> instances = new ArrayList<>();

	@AfterEach
	void closeInstances() {
		this.instances.forEach(GenericApplicationContext::close);
	}

	@ParameterizedTest
	@MethodSource
	void repeatingTaskRunsTheJobOnOneInstance(Scheduling scheduling) {
		fireOnTwoInstances(scheduling);
		assertThat(this.runs).hasValue(1);
		assertThat(this.skips).hasValue(1);
	}

	static Stream<Named<Scheduling>> repeatingTaskRunsTheJobOnOneInstance() {
		return Stream.of(task("lambda", (pool, jobs) -> {
			Runnable task = () -> jobs.report();
			pool.schedule(() -> jobs.toString(), 0, TimeUnit.HOURS);
			pool.scheduleAtFixedRate(task, 0, 1, TimeUnit.HOURS);
		}), task("method reference", (pool, jobs) -> pool.scheduleWithFixedDelay(jobs::report, 0, 1, TimeUnit.HOURS)),
				task("anonymous class", (pool, jobs) -> pool.scheduleAtFixedRate(new Runnable() {

					@Override
					public void run() {
						jobs.report();
					}

				}, 0, 1, TimeUnit.HOURS)), task("Spring's scheduler", (pool, jobs) -> new ConcurrentTaskScheduler(pool)
					.scheduleAtFixedRate(() -> jobs.report(), Duration.ofHours(1))));
	}

	@ParameterizedTest
	@MethodSource
	void otherTaskRunsTheJobOnEveryInstance(Scheduling scheduling) {
		fireOnTwoInstances(scheduling);
		assertThat(this.runs).hasValue(2);
		assertThat(this.log.warnings()).isEmpty();
	}

	static Stream<Named<Scheduling>> otherTaskRunsTheJobOnEveryInstance() {
		return Stream.of(task("not scheduled", (pool, jobs) -> pool.execute(() -> jobs.report())),
				task("delayed future",
						(pool, jobs) -> CompletableFuture.runAsync(() -> jobs.report(),
								CompletableFuture.delayedExecutor(0, TimeUnit.HOURS, pool))),
				task("on the thread of a repeating task", (pool, jobs) -> {
					ForkJoinTask<?> other = ForkJoinTask.adapt(() -> jobs.report());
					pool.scheduleAtFixedRate(() -> other.invoke(), 0, 1, TimeUnit.HOURS);
				}));
	}

	@ParameterizedTest
	@MethodSource
	void taskThatMayRunOnceIsNeverSkipped(Scheduling scheduling) {
		fireOnTwoInstances(scheduling);
		assertThat(this.runs).hasValue(2);
		assertThat(this.log.warnings()).hasSize(2).allMatch((warning) -> warning.contains(WARNING));
	}

	static Stream<Named<Scheduling>> taskThatMayRunOnceIsNeverSkipped() {
		return Stream.of(task("once, beside a repeating task", (pool, jobs) -> {
			pool.scheduleAtFixedRate(jobs::toString, 0, 1, TimeUnit.HOURS);
			pool.schedule(() -> jobs.report(), 0, TimeUnit.HOURS);
		}), task("Callable", (pool, jobs) -> pool.schedule(() -> {
			jobs.report();
			return null;
		}, 0, TimeUnit.HOURS)), task("schedules its successor", (pool, jobs) -> new Hourly(pool, jobs).plan(0)),
				task("scheduled by another method", (pool, jobs) -> scheduleAtFixedRate(pool, () -> jobs.report())),
				task("repeating, and scheduled by itself", (pool, jobs) -> pool.scheduleAtFixedRate(new Runnable() {

					@Override
					public void run() {
						jobs.report();
						pool.schedule(this, 1, TimeUnit.HOURS);
					}

				}, 0, 1, TimeUnit.HOURS)),
				task("named class", (pool, jobs) -> pool.schedule(new Report(jobs), 0, TimeUnit.HOURS)),
				task("once, and later repeatedly", (pool, jobs) -> {
					Runnable task = () -> jobs.report();
					pool.scheduleAtFixedRate(task, 1, 1, TimeUnit.HOURS);
					pool.schedule(task, 0, TimeUnit.HOURS);
				}), task("kept in a list", (pool, jobs) -> {
					List<Runnable> tasks = List.of(new Report(jobs), () -> jobs.report());
					pool.scheduleAtFixedRate(tasks.getFirst(), 1, 1, TimeUnit.HOURS);
					pool.schedule(tasks.getLast(), 0, TimeUnit.HOURS);
				}));
	}

	/**
	 * Runs the task once, whatever the name suggests.
	 */
	private static void scheduleAtFixedRate(ForkJoinPool pool, Runnable task) {
		pool.schedule(task, 0, TimeUnit.HOURS);
	}

	private static Named<Scheduling> task(String name, Scheduling scheduling) {
		return Named.of(name, scheduling);
	}

	private void fireOnTwoInstances(Scheduling scheduling) {
		for (int calls : List.of(1, 2)) {
			Jobs jobs = start().getBean(Jobs.class);
			ForkJoinPool pool = new ForkJoinPool(1);
			try {
				scheduling.accept(pool, jobs);
				// The pool is quiescent once the job has released its lock
				await().pollInterval(Duration.ofMillis(5))
					.atMost(Duration.ofMinutes(1))
					.until(() -> this.runs.get() + this.skips.get() == calls && pool.isQuiescent());
			}
			finally {
				pool.shutdownNow();
			}
		}
	}

	private GenericApplicationContext start() {
		GenericApplicationContext context = JobApplication.start((beans) -> {
			beans.registerBean(LockStore.class, () -> this.store);
			beans.registerBean(LockFailureListener.class, () -> (_) -> this.skips.incrementAndGet());
			beans.registerBean(Jobs.class, () -> new Jobs(this.runs));
		});
		this.instances.add(context);
		return context;
	}

	interface Scheduling extends BiConsumer<ForkJoinPool, Jobs> {

	}

	record Report(Jobs jobs) implements Runnable {

		@Override
		public void run() {
			this.jobs.report();
		}

	}

	record Hourly(ForkJoinPool pool, Jobs jobs) {

		void plan(long hours) {
			this.pool.schedule(this::tick, hours, TimeUnit.HOURS);
		}

		private void tick() {
			this.jobs.report();
			plan(1);
		}

	}

	static class Jobs {

		private final AtomicInteger runs;

		Jobs(AtomicInteger runs) {
			this.runs = runs;
		}

		@Scheduled(cron = "-")
		@ScheduledLock(name = "report")
		void report() {
			this.runs.incrementAndGet();
		}

	}

}
