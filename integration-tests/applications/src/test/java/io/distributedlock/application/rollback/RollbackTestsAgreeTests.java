package io.distributedlock.application.rollback;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongConsumer;

import io.distributedlock.application.database.DatabaseServer;
import io.distributedlock.application.database.MariaDbServer;
import io.distributedlock.application.database.PostgresServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.transaction.TransactionalTestExecutionListener;
import org.springframework.transaction.IllegalTransactionStateException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.mock;

/**
 * Tests that a program is accepted in the transaction of a test exactly if it is accepted
 * in production.
 */
@ExtendWith(OutputCaptureExtension.class)
class RollbackTestsAgreeTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner().withUserConfiguration(Programs.class)
		.withPropertyValues("distributed-lock.store=memory", "distributed-lock.transaction.stale-reads=fail",
				"distributed-lock.fence.initialize-schema=always", "spring.jpa.hibernate.ddl-auto=update",
				"spring.datasource.generate-unique-name=true");

	@Test
	@Tag("internals")
	void onH2(CapturedOutput output) {
		assertAgreement(this.runner, false, output);
	}

	@Test
	@Tag("full")
	@Tag("boot-neutral")
	void onMariaDb(@TempDir Path directory, CapturedOutput output) throws Exception {
		assertAgreement(new MariaDbServer(directory), true, output);
	}

	@Test
	@Tag("full")
	@Tag("boot-neutral")
	void onPostgres(@TempDir Path directory, CapturedOutput output) throws Exception {
		assertAgreement(new PostgresServer(directory), false, output);
	}

	private void assertAgreement(DatabaseServer server, boolean snapshots, CapturedOutput output) throws Exception {
		try {
			assertAgreement(this.runner.withPropertyValues("spring.datasource.url=" + server.url()), snapshots, output);
		}
		finally {
			server.stop();
		}
	}

	private static void assertAgreement(ApplicationContextRunner runner, boolean snapshots, CapturedOutput output) {
		runner.run((context) -> {
			Programs programs = context.getBean(Programs.class);
			assertOutcome(context, programs.correct(), "sold");
			assertOutcome(context, programs.wrong(), "refused");
			assertOutcome(context, programs.wrongWithSnapshots(), snapshots ? "refused" : "sold");
		});
		assertThat(output).doesNotContain("protects no data", "is requested in a transaction", "is fenced, but");
	}

	private static void assertOutcome(ApplicationContext context, Map<String, LongConsumer> programs, String expected)
			throws Exception {
		Map<String, String> outcomes = new LinkedHashMap<>();
		for (Map.Entry<String, LongConsumer> program : programs.entrySet()) {
			outcomes.put(program.getKey() + ", in production", outcome(context, program.getValue()));
			try (AutoCloseable transaction = beginTest(context)) {
				outcomes.put(program.getKey() + ", in a test", outcome(context, program.getValue()));
			}
		}
		assertThat(outcomes).allSatisfy((program, outcome) -> assertThat(outcome).as(program).isEqualTo(expected));
	}

	private static String outcome(ApplicationContext context, LongConsumer program) {
		Programs.Stock stock = context.getBean(Programs.Stock.class);
		long id = stock.add();
		try {
			program.accept(id);
			return (stock.items(id) == 9) ? "sold" : "not sold";
		}
		catch (IllegalStateException | IllegalTransactionStateException ex) {
			return ex.getMessage().matches("(?s)Lock .* is (refused|fenced).*") ? "refused" : ex.toString();
		}
	}

	/**
	 * Begin the transaction of a {@code @Transactional} test, as Spring does.
	 */
	private static AutoCloseable beginTest(ApplicationContext context) throws Exception {
		TestContext test = mock();
		willReturn(Programs.Stock.class).given(test).getTestClass();
		given(test.getTestMethod()).willReturn(Programs.Stock.class.getDeclaredMethod("add"));
		given(test.getApplicationContext()).willReturn(context);
		TransactionalTestExecutionListener listener = new TransactionalTestExecutionListener();
		listener.beforeTestMethod(test);
		return () -> listener.afterTestMethod(test);
	}

}
