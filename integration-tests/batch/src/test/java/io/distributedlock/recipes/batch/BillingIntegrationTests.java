package io.distributedlock.recipes.batch;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.job.DueTime;
import io.distributedlock.job.JobOperations;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.mockito.MockedStatic;
import redis.embedded.RedisServer;

import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.job.parameters.JobParameters;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.Step;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.support.ListItemReader;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.Mockito.mockStatic;

/**
 * Tests that the recipe for Spring Batch bills each customer once.
 */
@Tag("full")
@Tag("secondary")
@Timeout(300)
class BillingIntegrationTests {

	private static final List<Integer> CUSTOMERS = IntStream.rangeClosed(1, 100).boxed().toList();

	private static final ZoneId VIENNA = ZoneId.of("Europe/Vienna");

	private static final int DIED = 45;

	private final CompletableFuture<Void> paused = new CompletableFuture<>();

	private final CompletableFuture<Void> resumed = new CompletableFuture<>();

	@TempDir
	private Path directory;

	private RedisServer redis;

	private int port;

	private ConfigurableApplicationContext application;

	@BeforeEach
	void startRedis() throws IOException {
		try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
			this.port = socket.getLocalPort();
		}
		this.redis = RedisServer.newRedisServer().bind("127.0.0.1").port(this.port).setting("save \"\"").build();
		this.redis.start();
	}

	@AfterEach
	void stop() throws IOException {
		this.resumed.complete(null);
		if (this.application != null) {
			this.application.close();
		}
		this.redis.stop();
	}

	@Test
	void executionThatFailsIsReportedAndContinuedUntilItHasCompleted() throws Exception {
		start(onceInTheFifthChunk(() -> {
			throw new IllegalStateException("The printer is down");
		}));
		assertThatExceptionOfType(JobExecutionException.class).isThrownBy(this::bill).withMessage("Billing is FAILED");
		assertThat(invoices()).hasSize(40);
		bill();
		bill();
		assertThat(invoices()).isEqualTo(CUSTOMERS);
		assertThat(executions()).containsExactly("FAILED", "COMPLETED");
	}

	@Test
	void attemptAfterMidnightBillsTheDayThatWasDue() throws Exception {
		start((customer) -> {
		});
		bill();
		assertThat(days()).containsExactly("2026-11-30");
	}

	@Test
	void startContinuesAFailedExecutionAndLeavesACompletedOneAlone() throws Exception {
		awaitDistanceFromTheScheduledRuns();
		this.application = BillingApplication.start(this.port, this.directory, onceInTheFifthChunk(() -> {
			throw new IllegalStateException("The printer is down");
		}), Scheduling.class);
		String day = LocalDate.ofInstant(startByHand("failed"), VIENNA).toString();
		assertThat(invoices()).hasSize(40);
		startByHand("succeeded");
		startByHand("succeeded");
		assertThat(invoices()).isEqualTo(CUSTOMERS);
		assertThat(executions()).containsExactly("FAILED", "COMPLETED");
		assertThat(days()).containsExactly(day, day);
	}

	private static void awaitDistanceFromTheScheduledRuns() throws NoSuchMethodException {
		List<LocalDateTime> dueTimes = dueTimesOfADay();
		Awaitility.await()
			.atMost(Duration.ofMinutes(3))
			.until(() -> dueTimes.stream()
				.map((due) -> Duration.between(LocalTime.now(VIENNA), due.toLocalTime()))
				.allMatch((distance) -> distance.isNegative() || distance.toSeconds() > 90));
	}

	private Instant startByHand(String outcome) {
		JobOperations jobs = this.application.getBean(JobOperations.class);
		// The previous run may not have left its scheduler yet
		Instant due = Awaitility.await()
			.atMost(Duration.ofMinutes(1))
			.ignoreExceptionsMatching((ex) -> ex.getCause() instanceof LockNotAcquiredException)
			.until(() -> jobs.start("billing").get(), (time) -> true);
		Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> jobs.statuses().get(0).outcome(), outcome::equals);
		return due;
	}

	@Test
	void chunkThatAlwaysFailsIsTriedOnlyThreeTimesADay() throws Exception {
		List<Integer> mailed = new ArrayList<>();
		start((customer) -> {
			Assert.isTrue(customer != 17, "The address is invalid");
			mailed.add(customer);
		});
		dueTimesOfADay()
			.forEach((due) -> assertThatExceptionOfType(JobExecutionException.class).isThrownBy(this::bill));
		assertThat(mailed).containsOnlyOnce(10).filteredOn((customer) -> customer == 11).hasSize(3);
	}

	@Test
	void runOfFiveHoursMeetsNoDueTimeThatWouldMakeItLookHung() throws Exception {
		List<LocalDateTime> due = dueTimesOfADay();
		assertThat(IntStream.range(1, due.size()).mapToObj((i) -> Duration.between(due.get(i - 1), due.get(i))))
			.isNotEmpty()
			.allMatch((gap) -> gap.toHours() > 5);
	}

	private static List<LocalDateTime> dueTimesOfADay() throws NoSuchMethodException {
		CronExpression cron = CronExpression
			.parse(Billing.class.getDeclaredMethod("bill").getAnnotation(Scheduled.class).cron());
		LocalDateTime midnight = LocalDateTime.parse("2026-12-01T00:00");
		return Stream.iterate(cron.next(midnight), (due) -> due.isBefore(midnight.plusDays(1)), cron::next).toList();
	}

	@Test
	void executionOfAnInstanceThatDiesIsContinued() throws Exception {
		Path log = this.directory.resolve("log");
		Path arguments = Files.writeString(this.directory.resolve("arguments"),
				"-cp \"" + System.getProperty("java.class.path") + "\"");
		Process first = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
				"-XX:TieredStopAtLevel=1", "@" + arguments, DyingInstance.class.getName(), String.valueOf(this.port),
				this.directory.toString())
			.redirectErrorStream(true)
			.redirectOutput(log.toFile())
			.start();
		try {
			assertThat(first.waitFor()).as(Files.readString(log)).isEqualTo(DIED);
		}
		finally {
			first.destroyForcibly();
		}
		start((customer) -> {
		});
		assertThat(executions()).containsExactly("STARTED");
		assertThat(invoices()).hasSize(40);
		Awaitility.await().atMost(Duration.ofMinutes(2)).untilAsserted(() -> {
			bill();
			assertThat(executions()).containsExactly("FAILED", "COMPLETED");
		});
		assertThat(invoices()).isEqualTo(CUSTOMERS);
	}

	@Test
	void executionThatIsAliveIsLeftAlone() throws Exception {
		FutureTask<Void> first = pausedRun();
		bill();
		assertThat(executions()).containsExactly("STARTED");
		this.resumed.complete(null);
		first.get();
		assertThat(invoices()).isEqualTo(CUSTOMERS);
	}

	@Test
	void executionThatHasLostItsLockCommitsNoFurtherChunk() throws Exception {
		FutureTask<Void> first = pausedRun();
		StringRedisTemplate store = this.application.getBean(StringRedisTemplate.class);
		store.delete(store.keys("*"));
		try (ConfigurableApplicationContext second = BillingApplication.start(this.port, this.directory, (customer) -> {
		})) {
			bill(second);
		}
		this.resumed.complete(null);
		assertThatExceptionOfType(Exception.class).isThrownBy(first::get);
		assertThat(invoices()).isEqualTo(CUSTOMERS);
	}

	@Test
	void lockOfTheWriterLastsUntilTheChunkCommitsButThatOfAConcurrentProcessorDoesNot() throws Exception {
		start((customer) -> {
		});
		LockOperations locks = this.application.getBean(LockOperations.class);
		StringRedisTemplate store = this.application.getBean(StringRedisTemplate.class);
		JobRepository repository = this.application.getBean(JobRepository.class);
		CompletableFuture<String> heldBeforeCommit = new CompletableFuture<>();
		Step step = new StepBuilder("locking", repository).<Integer, Integer>chunk(1)
			.transactionManager(this.application.getBean(PlatformTransactionManager.class))
			.taskExecutor(new SimpleAsyncTaskExecutor())
			.reader(new ListItemReader<>(List.of(1)))
			.processor((item) -> locks.execute(LockSpec.of("processor", item), (lease) -> item))
			.writer((items) -> {
				locks.execute(LockSpec.of("writer", 1), (lease) -> items);
				heldBeforeCommit.complete(String.valueOf(store.keys("*}")));
			})
			.build();
		Job job = new JobBuilder("locking", repository).start(step).build();
		assertThat(this.application.getBean(JobOperator.class).start(job, new JobParameters()).getStatus())
			.isEqualTo(BatchStatus.COMPLETED);
		assertThat(heldBeforeCommit.get()).contains("writer").doesNotContain("processor");
	}

	private FutureTask<Void> pausedRun() throws Exception {
		start(onceInTheFifthChunk(() -> {
			this.paused.complete(null);
			this.resumed.join();
		}));
		FutureTask<Void> run = new FutureTask<>(() -> {
			bill();
			return null;
		});
		new Thread(run).start();
		this.paused.get();
		return run;
	}

	private static IntConsumer onceInTheFifthChunk(Runnable action) {
		AtomicBoolean first = new AtomicBoolean(true);
		return (customer) -> {
			if (customer == 45 && first.getAndSet(false)) {
				action.run();
			}
		};
	}

	private void start(IntConsumer beforeInvoice) {
		this.application = BillingApplication.start(this.port, this.directory, beforeInvoice);
	}

	private void bill() throws JobExecutionException {
		bill(this.application);
	}

	private static void bill(ConfigurableApplicationContext application) throws JobExecutionException {
		try (MockedStatic<DueTime> dueTime = mockStatic(DueTime.class)) {
			dueTime.when(DueTime::current).thenReturn(Optional.of(Instant.parse("2026-11-30T16:00:00Z")));
			application.getBean(Billing.class).bill();
		}
	}

	private List<String> days() {
		return this.application.getBean(JdbcTemplate.class)
			.queryForList("select parameter_value from batch_job_execution_params", String.class);
	}

	private List<Integer> invoices() {
		return this.application.getBean(JdbcTemplate.class)
			.queryForList("select customer from invoice order by customer", Integer.class);
	}

	private List<String> executions() {
		return this.application.getBean(JdbcTemplate.class)
			.queryForList("select status from batch_job_execution order by job_execution_id", String.class);
	}

	@Configuration(proxyBeanMethods = false)
	@EnableScheduling
	static class Scheduling {

	}

	/**
	 * Begins the billing, and dies in the middle of a chunk.
	 */
	public static final class DyingInstance {

		private DyingInstance() {
		}

		public static void main(String[] arguments) throws JobExecutionException {
			try (ConfigurableApplicationContext application = BillingApplication.start(Integer.parseInt(arguments[0]),
					Path.of(arguments[1]), onceInTheFifthChunk(() -> Runtime.getRuntime().halt(DIED)))) {
				bill(application);
			}
		}

	}

}
