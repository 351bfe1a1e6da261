package io.distributedlock.application.rollback;

import java.io.IOException;
import java.nio.file.Files;

import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.test.AutoConfigureTestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.transaction.IllegalTransactionStateException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the settings in {@code docs/testing.md} with which H2 refuses what MySQL refuses.
 */
@Tag("full")
@DataJpaTest(properties = { "spring.datasource.hikari.transaction-isolation=TRANSACTION_REPEATABLE_READ",
		"spring.test.database.replace=none", "distributed-lock.transaction.stale-reads=fail" })
@AutoConfigureTestLocks
@ContextConfiguration(classes = Programs.class)
class H2LikeMySqlTests {

	@Autowired
	private Programs programs;

	@Autowired
	private Programs.Stock stock;

	@Test
	void lockAfterAReadIsRefused() {
		assertThat(this.programs.wrongWithSnapshots())
			.allSatisfy((name, program) -> assertThatExceptionOfType(IllegalTransactionStateException.class)
				.isThrownBy(() -> program.accept(this.stock.add())));
	}

	@Test
	void correctProgramsSell() {
		assertThat(this.programs.correct()).allSatisfy((name, program) -> {
			long id = this.stock.add();
			program.accept(id);
			assertThat(this.stock.items(id)).isEqualTo(9);
		});
	}

	@Test
	void manualHasTheseSettings() throws IOException {
		assertThat(Files.readString(RecipesDocument.DOCS.resolve("testing.md")))
			.contains(String.join("\n", getClass().getAnnotation(DataJpaTest.class).properties()));
	}

}
