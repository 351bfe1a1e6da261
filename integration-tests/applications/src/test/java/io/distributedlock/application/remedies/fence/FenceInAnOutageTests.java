package io.distributedlock.application.remedies.fence;

import java.io.IOException;
import java.nio.file.Files;

import io.distributedlock.DistributedLock;
import io.distributedlock.OnStoreFailure;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.recipes.RecipesDocument;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a fenced method that should go on without Redis is told of the row lock.
 * Package {@code recipes.rowlock} follows that advice.
 */
@Tag("full")
@Tag("boot-neutral")
class FenceInAnOutageTests {

	@Test
	void fencedMethodThatProceedsUnlockedIsToldToTakeARowLock() throws IOException {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory")
			.withBean(Shop.class)
			.run((context) -> assertThat(context).getFailure()
				.hasStackTraceContaining("It is fenced, but with PROCEED_UNLOCKED")
				.hasStackTraceContaining("docs/overload.md#selling-without-redis"));
		assertThat(Files.readString(RecipesDocument.DOCS.resolve("overload.md")))
			.contains("let **every writer** take a row lock instead", "first deploy the row lock beside it");
	}

	static class Shop {

		@DistributedLock(name = "stock", key = "#id", fenced = true, onStoreFailure = OnStoreFailure.PROCEED_UNLOCKED)
		void sell(long id) {
		}

	}

}
