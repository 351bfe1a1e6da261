package io.distributedlock.recipes.testing;

import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.recipes.RecipesDocument;
import io.distributedlock.test.AutoConfigureTestLocks;
import io.distributedlock.test.TestLocks;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Import;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;

/**
 * Tests the settings that keep a test from waiting. A call that wrongly waits for its ten
 * minutes runs into the timeout.
 */
@Tag("full")
@Timeout(60)
class WaitSettingsTests {

	private static final LockSpec OWN_WAIT_TIME = LockSpec.of("code").withWaitTime(Duration.ofMinutes(10));

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withUserConfiguration(Application.class);

	@Test
	void noWaitersEndsTheWaitOfLocksWithTheirOwnWaitTime() {
		assertThat(RecipesDocument.DOCS.resolve("testing.md")).content()
			.contains("Set `distributed-lock.max-waiters=0`, unless a test needs callers to wait.");
		this.runner.withPropertyValues("distributed-lock.max-waiters=0").run((context) -> {
			Wallets wallets = context.getBean(Wallets.class);
			List.of("wallet::1", "gift.card::1", "::1", "code")
				.forEach(context.getBean(TestLocks.class)::holdElsewhere);
			assertBusy(() -> wallets.credit(1));
			assertBusy(() -> wallets.redeem(1));
			assertBusy(() -> wallets.debit(1));
			assertBusy(() -> context.getBean(LockOperations.class).acquire(OWN_WAIT_TIME));
			assertThatNoException().isThrownBy(() -> IntStream.range(0, 20).forEach((_) -> wallets.credit(2)));
		});
	}

	@Test
	void ownAttributesTakePrecedenceOverTheDefaults() {
		this.runner.withPropertyValues("distributed-lock.max-waiters=0", "distributed-lock.wait-time=0")
			.run((context) -> {
				context.getBean(TestLocks.class).holdElsewhere("hot");
				assertThatExceptionOfType(LockNotAcquiredException.class)
					.isThrownBy(context.getBean(Wallets.class)::claim)
					.satisfies((ex) -> assertThat(ex.getWaited()).isGreaterThan(Duration.ofMillis(100)));
			});
	}

	@Test
	void waitTimeByNameAlsoEndsTheWaitInAnOutage() {
		assertThat(RecipesDocument.DOCS.resolve("reference/testing.md")).content()
			.contains("| `locks[wallet].wait-time=0` | a busy lock or an outage |",
					"`distributed-lock.locks[Wallets.debit].wait-time=0`");
		this.runner.withPropertyValues("distributed-lock.locks[wallet].wait-time=0",
				"distributed-lock.locks[gift.card].wait-time=0", "distributed-lock.locks[Wallets.debit].wait-time=0")
			.run((context) -> {
				Wallets wallets = context.getBean(Wallets.class);
				List<Runnable> calls = List.of(() -> wallets.credit(1), () -> wallets.redeem(1),
						() -> wallets.debit(1));
				TestLocks locks = context.getBean(TestLocks.class);
				List.of("wallet::1", "gift.card::1", "::1").forEach(locks::holdElsewhere);
				calls.forEach(WaitSettingsTests::assertBusy);
				locks.outage();
				calls.forEach(
						(call) -> assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(call::run));
			});
	}

	private static void assertBusy(Runnable call) {
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(call::run);
	}

	@AutoConfigureTestLocks
	@Import(Wallets.class)
	static class Application {

	}

	static class Wallets {

		@DistributedLock(name = "wallet", key = "#id", waitTime = "10m")
		void credit(long id) {
		}

		@DistributedLock(name = "gift.card", key = "#id", waitTime = "10m")
		void redeem(long id) {
		}

		@DistributedLock(key = "#id", waitTime = "10m")
		void debit(long id) {
		}

		@DistributedLock(name = "hot", waitTime = "200ms", maxWaiters = "20")
		void claim() {
		}

	}

}
