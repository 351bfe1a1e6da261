package io.distributedlock.application.remedies.batch;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.batch.core.job.JobExecution;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.job.parameters.JobParameters;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.Step;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.support.ListItemReader;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.DefaultTransactionAttribute;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Follows the refusal of a lock in the writer of a step, whose pool has
 * {@code REPEATABLE READ}.
 */
@Tag("full")
@Tag("boot-neutral")
class StepIsolationRemedyTests {

	private static final String PAGE = "docs/reference/transactions.md";

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withUserConfiguration(Application.class)
		.withBean(Seats.class)
		.withPropertyValues("distributed-lock.store=memory", "spring.batch.job.enabled=false",
				"spring.datasource.hikari.transaction-isolation=TRANSACTION_REPEATABLE_READ");

	@Test
	void readCommittedOnTheStepStoresItsSalesAndOtherTransactionsKeepTheirSnapshot() {
		this.runner.run((context) -> {
			JdbcTemplate sql = context.getBean(JdbcTemplate.class);
			Seats seats = context.getBean(Seats.class);
			sql.batchUpdate("create table hall (sold int)", "insert into hall values (0)");
			JobExecution refused = sellFourSeats(context, "refused", new DefaultTransactionAttribute());
			assertThat(refused.getAllFailureExceptions().getFirst()).rootCause()
				.hasMessageContaining("For Spring Batch or 'distributed-lock.advisor-order', see " + PAGE);
			assertThat(Files.readString(Path.of("../..", PAGE)))
				.contains("set `READ_COMMITTED` on the template, or in the step's `transactionAttribute`.");
			assertThat(seats.sold()).isZero();

			DefaultTransactionAttribute readCommitted = new DefaultTransactionAttribute();
			readCommitted.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
			assertThat(sellFourSeats(context, "mended", readCommitted).getAllFailureExceptions()).isEmpty();
			assertThat(seats.sold()).isEqualTo(4);

			context.getBean(TransactionTemplate.class).executeWithoutResult((status) -> {
				int before = seats.sold();
				CompletableFuture.runAsync(seats::sell).join();
				assertThat(seats.sold()).isEqualTo(before);
			});
			assertThat(seats.sold()).isEqualTo(5);
		});
	}

	private static JobExecution sellFourSeats(ApplicationContext context, String name,
			DefaultTransactionAttribute transaction) throws Exception {
		JobRepository repository = context.getBean(JobRepository.class);
		Seats seats = context.getBean(Seats.class);
		Step step = new StepBuilder(name, repository).<Integer, Integer>chunk(2)
			.transactionManager(context.getBean(PlatformTransactionManager.class))
			.transactionAttribute(transaction)
			.reader(new ListItemReader<>(List.of(1, 2, 3, 4)))
			.writer((buyers) -> {
				if (seats.sold() < 100) {
					buyers.forEach((buyer) -> seats.sell());
				}
			})
			.build();
		return context.getBean(JobOperator.class)
			.start(new JobBuilder(name, repository).start(step).build(), new JobParameters());
	}

	@EnableAutoConfiguration
	static class Application {

	}

	static class Seats {

		@Autowired
		private JdbcTemplate sql;

		int sold() {
			return this.sql.queryForObject("select sold from hall", Integer.class);
		}

		@DistributedLock(name = "hall")
		@Transactional
		void sell() {
			this.sql.update("update hall set sold = ?", sold() + 1);
		}

	}

}
