package io.distributedlock.job;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.ScheduledLock;
import io.distributedlock.job.StoppingInstance.Scheduler;
import io.distributedlock.testsupport.OwnLog;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.GenericApplicationListener;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.config.TaskExecutionOutcome.Status;
import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * What a shutdown does to a running job, on each kind of scheduler.
 */
@Tag("full")
@Timeout(120)
class JobShutdownTests {

	/**
	 * The shutdown begins during tenant b, and a loop shows the outcomes of b and c.
	 * DEFAULT is Spring Boot's scheduler with one and with four threads, and AWAITING has
	 * {@code await-termination}. The library cannot know that an early return leaves work
	 * undone.
	 */
	private static final String TABLE = """
			job           | run           | schedulers                | outcome              | repeated | log
			PLAIN         | FINISHES      | DEFAULT AWAITING          | succeeded            | no       | -
			PLAIN         | FINISHES      | VIRTUAL JDK_POOL          | failed               | no       | failed
			PLAIN         | RETURNS_EARLY | all                       | succeeded            | no       | -
			PLAIN         | THROWS        | all                       | failed               | no       | failed
			PLAIN         | RETURNS_LATE  | all                       | succeeded            | no       | -
			PLAIN         | HANGS         | all                       | died                 | no       | lost
			RETRY_FOR     | FINISHES      | all                       | succeeded            | no       | must throw
			RETRY_FOR     | RETURNS_EARLY | all                       | succeeded            | no       | must throw
			RETRY_FOR     | THROWS        | all                       | failed               | yes      | retried
			RETRY_FOR     | RETURNS_LATE  | all                       | failed               | yes      | retried, too late
			RETRY_FOR     | HANGS         | all                       | died                 | yes      | lost
			LOOP          | FINISHES      | DEFAULT AWAITING          | succeeded, succeeded | no       | -
			LOOP          | FINISHES      | VIRTUAL JDK_POOL          | failed, none         | no       | cut short
			LOOP          | RETURNS_EARLY | all                       | succeeded, none      | no       | -
			LOOP          | THROWS        | all                       | failed, none         | no       | cut short
			LOOP          | RETURNS_LATE  | DEFAULT                   | succeeded, none      | no       | cut short
			LOOP          | RETURNS_LATE  | VIRTUAL AWAITING JDK_POOL | succeeded, failed    | no       | cut short
			LOOP          | HANGS         | all                       | died, none           | no       | cut short, lost
			CATCHING_LOOP | FINISHES      | DEFAULT AWAITING          | succeeded, succeeded | no       | -
			CATCHING_LOOP | FINISHES      | VIRTUAL JDK_POOL          | failed, none         | no       | refused
			CATCHING_LOOP | THROWS        | DEFAULT AWAITING          | failed, succeeded    | no       | failed
			CATCHING_LOOP | THROWS        | VIRTUAL JDK_POOL          | failed, none         | no       | refused
			CATCHING_LOOP | RETURNS_LATE  | DEFAULT                   | succeeded, none      | no       | failed
			CATCHING_LOOP | RETURNS_LATE  | VIRTUAL AWAITING JDK_POOL | succeeded, failed    | no       | failed
			""";

	private static final String CRON = "0 0 6 * * *";

	private static final List<String> TENANTS = List.of("a", "b", "c");

	/**
	 * The log lines, by their names in the table.
	 */
	private static final Map<String, String> LINES = Map.of("must throw",
			"INFO Job 'work' has returned during the shutdown.* must throw an exception in order to be retried.",
			"retried", "INFO Job 'work' has failed for its due time \\S+T06:00:00Z, and is retried until .*",
			"too late", "WARN Job 'work' has ended after .* counts as failed.*timeout-per-shutdown-phase.*", "failed",
			"WARN Job 'work(::[bc])?' has failed during the shutdown, so its work for the due time \\S+T06:00:00Z .*",
			"cut short", "WARN The application stops before the end of .* job 'work::[bc]' .* is left out.*", "refused",
			"WARN Job 'work::c' is not tried again .* because the application stops.*", "lost",
			"WARN Lost lock 'work(::b)?'.* the application has stopped.*");

	@RegisterExtension
	private final OwnLog log = new OwnLog();

	private final SimulatedDeployment world = new SimulatedDeployment();

	private final StoppingInstance instance = new StoppingInstance();

	private final CompletableFuture<Void> work = new CompletableFuture<>();

	private volatile boolean databaseOpen = true;

	private volatile boolean quitting;

	private Task task;

	@BeforeEach
	void reachDueTime() {
		this.world.skipTo(0);
	}

	@AfterEach
	void stop() {
		this.quitting = true;
		endRun();
		this.world.close();
	}

	@ParameterizedTest(name = "{0}, {1}, {2}")
	@MethodSource("table")
	void shutdownDuringARun(Scheduler scheduler, Job job, Run run, String outcomes, boolean repeated, String lines) {
		begin(scheduler, job, run);
		this.instance.beginShutdown();
		if (run == Run.FINISHES || run == Run.THROWS) {
			endRun();
		}
		this.instance.awaitShutdown();
		String logged = lines();
		// An abandoned lock has expired by then
		this.world.skipTo(5);
		assertThat(outcomes(job)).as("outcome").isEqualTo(outcomes);
		assertThat(isRepeatedByNewInstance(job)).as("repeated").isEqualTo(repeated);
		assertThat(logged).as("log").isEqualTo(lines);
	}

	static Stream<Arguments> table() {
		return TABLE.lines()
			.skip(1)
			.map((line) -> line.split(" *\\| "))
			.flatMap((row) -> schedulers(row[2])
				.map((scheduler) -> Arguments.of(scheduler, row[0], row[1], row[3], row[4].equals("yes"), row[5])));
	}

	private static Stream<Scheduler> schedulers(String cell) {
		return cell.equals("all") ? Stream.of(Scheduler.values())
				: Stream.of(cell.replace("DEFAULT", "ONE_THREAD FOUR_THREADS").split(" ")).map(Scheduler::valueOf);
	}

	@Test
	void failureAfterTheLastRetryIsReported() {
		this.instance.set("distributed-lock.locks.work.retry-for=10s");
		this.world.skipTo(1);
		begin(Scheduler.VIRTUAL, Job.RETRY_FOR, Run.THROWS);
		this.instance.beginShutdown();
		endRun();
		this.instance.awaitShutdown();
		assertThat(lines()).isEqualTo("failed");
	}

	@ParameterizedTest
	@EnumSource
	void shutdownAfterAFailedRunLogsNothing(Job job) {
		begin(Scheduler.VIRTUAL, job, Run.THROWS);
		endRun();
		String before = lines();
		this.instance.context.close();
		assertThat(lines()).isEqualTo(before);
	}

	/**
	 * Start the instance, and return when its job is in the middle of tenant b.
	 */
	private void begin(Scheduler scheduler, Job job, Run run) {
		GenericApplicationContext context = this.instance.context;
		context.registerBean("database", DisposableBean.class, () -> () -> {
			this.databaseOpen = false;
			if (run == Run.RETURNS_LATE) {
				endRun();
			}
		});
		// This listener comes before that of the library
		context.addApplicationListener(GenericApplicationListener.forEventType(ContextClosedEvent.class, (event) -> {
			if (run == Run.RETURNS_EARLY) {
				this.quitting = true;
				endRun();
			}
		}));
		register(context, job, (tenant) -> {
			if (tenant.equals("b")) {
				// Like a JDBC call, this does not end at an interrupt
				this.work.join();
				Assert.state(run != Run.THROWS, "Thrown on purpose");
			}
			Assert.state(this.databaseOpen || (run == Run.RETURNS_LATE && tenant.equals("b")),
					"The database is closed");
		}, () -> this.quitting);
		this.instance.start(this.world.memory, scheduler,
				(run == Run.RETURNS_LATE || run == Run.HANGS) ? "20ms" : "5m");
		this.task = context.getBean(ScheduledTaskHolder.class).getScheduledTasks().iterator().next().getTask();
		Patience.await().until(() -> this.work.getNumberOfDependents() > 0);
	}

	private void endRun() {
		this.work.complete(null);
		Patience.await().until(() -> this.task.getLastExecutionOutcome().status() != Status.STARTED);
	}

	private String outcomes(Job job) {
		List<String> keys = (job == Job.PLAIN || job == Job.RETRY_FOR) ? List.of("work")
				: List.of("work::b", "work::c");
		return keys.stream()
			.map((key) -> this.world.read(key).toCompletableFuture().join())
			.map((snapshot) -> JobStatus.outcome(new JobRecord(snapshot.text()), snapshot.holder()))
			.collect(Collectors.joining(", "));
	}

	private boolean isRepeatedByNewInstance(Job job) {
		List<String> calls = new CopyOnWriteArrayList<>();
		GenericApplicationContext next = this.world.add().context;
		register(next, job, calls::add, () -> false);
		next.refresh();
		this.world.until(15);
		return !calls.isEmpty();
	}

	/**
	 * Return the names of the lines about the job, and the text of any that has no name.
	 */
	private String lines() {
		List<String> names = this.log.messages()
			.stream()
			.filter((message) -> message.contains("'work") && !message.startsWith("Waiting up to"))
			.map((message) -> (this.log.warnings().contains(message) ? "WARN " : "INFO ") + message)
			.map((line) -> LINES.keySet()
				.stream()
				.filter((name) -> line.matches(LINES.get(name)))
				.findAny()
				.orElse(line))
			.sorted()
			.toList();
		return names.isEmpty() ? "-" : String.join(", ", names);
	}

	private static void register(GenericApplicationContext context, Job job, Consumer<String> body,
			BooleanSupplier quitting) {
		switch (job) {
			case PLAIN -> context.registerBean(PlainJob.class, () -> new PlainJob(body));
			case RETRY_FOR -> context.registerBean(RetriedJob.class, () -> new RetriedJob(body));
			case LOOP, CATCHING_LOOP -> {
				context.registerBean(KeyedJob.class);
				context.registerBean(Loop.class,
						() -> new Loop(context.getBean(KeyedJob.class), body, quitting, job == Job.CATCHING_LOOP));
			}
		}
	}

	enum Job {

		PLAIN, RETRY_FOR, LOOP, CATCHING_LOOP

	}

	enum Run {

		/**
		 * Goes on as soon as the shutdown waits for it, and then needs the database.
		 */
		FINISHES,

		/**
		 * Returns on the {@link ContextClosedEvent}.
		 */
		RETURNS_EARLY,

		/**
		 * Throws an exception as soon as the shutdown waits for it.
		 */
		THROWS,

		/**
		 * Outlasts the timeout, and returns normally when the database has been closed.
		 */
		RETURNS_LATE,

		/**
		 * Outlasts the whole shutdown.
		 */
		HANGS

	}

	static class PlainJob {

		private final Consumer<String> body;

		PlainJob(Consumer<String> body) {
			this.body = body;
		}

		@Scheduled(cron = CRON, zone = "UTC")
		@ScheduledLock(name = "work")
		void run() {
			this.body.accept("b");
		}

	}

	static class RetriedJob {

		private final Consumer<String> body;

		RetriedJob(Consumer<String> body) {
			this.body = body;
		}

		@Scheduled(cron = CRON, zone = "UTC")
		@ScheduledLock(name = "work", retryFor = "6h")
		void run() {
			this.body.accept("b");
		}

	}

	static class KeyedJob {

		@ScheduledLock(name = "work", key = "#p0", retryCallingTask = true)
		void run(String tenant, Consumer<String> body) {
			body.accept(tenant);
		}

	}

	record Loop(KeyedJob job, Consumer<String> body, BooleanSupplier quitting, boolean catches) {

		@Scheduled(cron = CRON, zone = "UTC")
		void runAll() {
			for (String tenant : TENANTS) {
				if (this.quitting.getAsBoolean()) {
					return;
				}
				try {
					this.job.run(tenant, this.body);
				}
				catch (RuntimeException ex) {
					if (!this.catches) {
						throw ex;
					}
				}
			}
		}

	}

}
