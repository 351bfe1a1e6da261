package io.distributedlock.recipes.migration;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.test.AutoConfigureTestLocks;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Import;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Follows the advice to raise the wait time once the lock covers a whole purchase.
 */
@Tag("full")
@Tag("boot-neutral")
class LastStepWaitTimeTests {

	private static final Duration PATIENCE = Duration.ofSeconds(60);

	private static final String OLD_WAIT = "50ms";

	private static final String RAISED_WAIT = "1m";

	private final CompletableFuture<Void> delivered = new CompletableFuture<>();

	@BeforeEach
	void readAdvice() {
		Pages.migrationSays("[raise the `waitTime`]", "on both methods, unless it is zero.");
		Pages.tablesSay("Raise it **on every method with that lock**");
	}

	@Test
	void purchaseAndDirectDebitOutlastASlowPurchase() {
		duringASlowPurchase(RAISED_WAIT, RAISED_WAIT, (shop) -> {
			CompletableFuture<Void> purchase = startWaiting(() -> shop.buy(1, () -> {
			}));
			CompletableFuture<Void> debit = startWaiting(() -> shop.wallets().debit(1));
			assertBusy(() -> shop.wallets().debitWithTheOldWait(1));
			this.delivered.complete(null);
			assertThat(CompletableFuture.allOf(purchase, debit)).succeedsWithin(PATIENCE);
		});
	}

	@Test
	void directDebitFailsIfOnlyThePurchaseWaitsLonger() {
		duringASlowPurchase(RAISED_WAIT, OLD_WAIT, (shop) -> assertBusy(() -> shop.wallets().debit(1)));
	}

	private void duringASlowPurchase(String purchaseWait, String debitWait, Consumer<Purchases> test) {
		new ApplicationContextRunner().withUserConfiguration(Application.class)
			.withPropertyValues("purchase.wait=" + purchaseWait, "debit.wait=" + debitWait)
			.run((context) -> {
				Purchases shop = context.getBean(Purchases.class);
				CompletableFuture<Void> debited = new CompletableFuture<>();
				Thread buyer = Thread.ofPlatform().start(() -> shop.buy(1, () -> {
					debited.complete(null);
					this.delivered.join();
				}));
				try {
					assertThat(debited).succeedsWithin(PATIENCE);
					test.accept(shop);
				}
				finally {
					this.delivered.complete(null);
					buyer.join();
				}
			});
	}

	private static CompletableFuture<Void> startWaiting(Runnable call) {
		return CompletableFuture.runAsync(call, (task) -> {
			Thread caller = Thread.ofPlatform().start(task);
			await().atMost(PATIENCE).until(caller::getState, (state) -> state != Thread.State.RUNNABLE);
		});
	}

	private static void assertBusy(Runnable call) {
		assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(call::run);
	}

	@AutoConfigureTestLocks
	@Import({ Purchases.class, Debits.class })
	static class Application {

	}

	static class Purchases {

		private final Debits wallets;

		Purchases(Debits wallets) {
			this.wallets = wallets;
		}

		@DistributedLock(name = "wallet", key = "#walletId", waitTime = "${purchase.wait}")
		void buy(long walletId, Runnable delivery) {
			this.wallets.debit(walletId);
			delivery.run();
		}

		Debits wallets() {
			return this.wallets;
		}

	}

	static class Debits {

		@DistributedLock(name = "wallet", key = "#id", waitTime = "${debit.wait}")
		void debit(long id) {
		}

		@DistributedLock(name = "wallet", key = "#id", waitTime = OLD_WAIT)
		void debitWithTheOldWait(long id) {
		}

	}

}
