package io.distributedlock.application.remedies.transactions;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Phaser;

import io.distributedlock.ConnectionPoolStallException;
import io.distributedlock.DistributedLock;
import io.distributedlock.LockDeadlockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceContext;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Follows the messages about callers that keep a connection or a lock while they wait.
 * Beside each remedy, other callers of the inner method must still take its lock.
 */
@Tag("full")
@Tag("boot-neutral")
@ExtendWith(OutputCaptureExtension.class)
class WaitingCallerRemedyTests {

	@AutoClose
	private final Bank bank = new Bank();

	@Test
	void lockOnTheOutermostTransactionEndsTheStall() {
		startWithConnections(1);
		assertThatItStalls(() -> callers().inTransaction(this::readAndDeposit));

		whileTheHolderDeposits(() -> callers().inLockedTransaction(1, this::readAndDeposit));
		this.bank.afterAnotherHolder("account::1", () -> accounts().deposit(1));
		assertThat(this.bank.balances()).containsExactly(104, 0);
	}

	@Test
	void lockBeforeTheFirstQueryEndsTheStallAndOtherRequestsKeepTheirSession() {
		startWithConnections(1);
		assertThatItStalls(() -> this.bank.inRequest(this::readAndDeposit));

		whileTheHolderDeposits(() -> this.bank.inRequest(() -> callers().underLock(1, this::readAndDeposit)));
		assertThat(this.bank.balances()).containsExactly(3, 0);
		assertThatAnEditAcrossTransactionsIsStored();
	}

	@Test
	void poolThatIsLargerThanTheNumberOfCallersEndsTheStall() {
		startWithConnections(1);
		assertThatItStalls(() -> this.bank.inRequest(this::readAndDeposit));

		startWithConnections(3);
		whileTheHolderDeposits(() -> this.bank.inRequest(this::readAndDeposit));
		assertThat(this.bank.balances()).containsExactly(3, 0);
		assertThatAnEditAcrossTransactionsIsStored();
	}

	@Test
	void semaphoreOnTheOutermostTransactionTakesNoSecondPermit(CapturedOutput output) {
		startWithConnections(2);
		callers().inTransaction(() -> accounts().askSupplier());
		assertThat(Bank.logged(output, "is requested in a transaction"))
			.endsWith("exhaust the pool. " + Bank.COPY_THE_LOCK + " This is reported once for each method.");

		startWithConnections(2);
		LockSpec permit = LockSpec.of("supplier").withPermits(2);
		this.bank.locks().holdElsewhere(permit);
		callers().inTransactionWithPermit(() -> accounts().askSupplier());
		assertThat(this.bank.balances()).containsExactly(0, 2);
		assertThat(output).containsOnlyOnce("is requested in a transaction");

		this.bank.locks().holdElsewhere(permit);
		CompletableFuture<Void> otherCaller = this.bank.inBackground(() -> accounts().askSupplier());
		this.bank.awaitWaiter("supplier");
		assertThat(otherCaller).isNotDone();
	}

	@Test
	void allLocksOnTheOutermostTransactionEndTheDeadlock(CapturedOutput output) {
		startWithConnections(4);
		Runnable deposit = () -> accounts().deposit(1);
		Runnable fee = () -> accounts().collectFee();
		Phaser bothHoldOne = new Phaser(2);
		Runnable meet = bothHoldOne::arriveAndAwaitAdvance;
		assertThatExceptionOfType(CompletionException.class)
			.isThrownBy(() -> together(() -> callers().inTransaction(deposit, meet, fee),
					() -> callers().inTransaction(fee, meet, deposit)))
			.havingCause()
			.isInstanceOf(LockDeadlockException.class)
			.withMessageEndingWith(". Take the locks in the same order everywhere, or first take them together, as in "
					+ "docs/reference/transactions.md#copying-a-lock. Or, if the work up to here is safe to "
					+ "repeat, retry from outside the outermost lock and transaction. See docs/deadlocks.md.");
		assertThat(Bank.logged(output, "keeps other locks"))
			.endsWith("both wait for each other. " + Bank.COPY_THE_LOCK + " This is reported once.");
		assertThat(this.bank.balances()).as("the victim is rolled back").containsExactly(1, 1);

		Phaser firstHoldsBoth = new Phaser(2);
		Runnable awaitSecond = () -> {
			firstHoldsBoth.arrive();
			this.bank.awaitWaiter("account::1");
		};
		together(() -> callers().inTransactionWithBothLocks(1, deposit, awaitSecond, fee), () -> {
			firstHoldsBoth.arriveAndAwaitAdvance();
			callers().inTransactionWithBothLocks(1, fee, deposit);
		});
		this.bank.afterAnotherHolder("fees", fee);
		assertThat(this.bank.balances()).containsExactly(103, 4);
	}

	private void startWithConnections(int connections) {
		this.bank.configurePool((pool) -> pool.setMaximumPoolSize(connections));
		this.bank.startWithJpa(Accounts.class, Callers.class);
	}

	private Accounts accounts() {
		return this.bank.get(Accounts.class);
	}

	private Callers callers() {
		return this.bank.get(Callers.class);
	}

	private void readAndDeposit() {
		accounts().find(2);
		accounts().deposit(1);
	}

	private void assertThatItStalls(Runnable caller) {
		assertThatExceptionOfType(CompletionException.class).isThrownBy(() -> whileTheHolderDeposits(caller))
			.havingCause()
			.isInstanceOf(ConnectionPoolStallException.class)
			.withMessageEndingWith("gave way to a holder. " + Bank.COPY_THE_LOCK
					+ " Under open-in-view, take the lock before the request first uses the database. Or make the pool "
					+ "larger than the number of concurrent callers. See docs/deadlocks.md#the-connection-pool.");
	}

	/**
	 * Let a caller wait for a holder that then needs a connection.
	 */
	private void whileTheHolderDeposits(Runnable caller) {
		CompletableFuture<Void> waiting;
		try (LockLease _ = this.bank.get(LockOperations.class).acquire(LockSpec.of("account", 1))) {
			waiting = this.bank.inBackground(caller);
			this.bank.awaitWaiter("account::1");
			accounts().deposit(1);
		}
		waiting.join();
	}

	private void assertThatAnEditAcrossTransactionsIsStored() {
		this.bank.inRequest(() -> {
			Account account = accounts().find(2);
			callers().inTransaction(() -> account.balance = 7);
		});
		assertThat(this.bank.balances()).last().isEqualTo(7);
	}

	private void together(Runnable first, Runnable second) {
		CompletableFuture.allOf(this.bank.inBackground(first), this.bank.inBackground(second)).join();
	}

	static class Accounts {

		@PersistenceContext
		private EntityManager entities;

		@Transactional(readOnly = true)
		Account find(long id) {
			return this.entities.find(Account.class, id);
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void deposit(long id) {
			this.entities.find(Account.class, id).balance++;
		}

		@DistributedLock(name = "fees")
		@Transactional
		void collectFee() {
			this.entities.find(Account.class, 2L).balance++;
		}

		@DistributedLock(name = "supplier", permits = "2")
		@Transactional
		void askSupplier() {
			this.entities.find(Account.class, 2L).balance++;
		}

	}

	static class Callers {

		@Transactional
		void inTransaction(Runnable... steps) {
			List.of(steps).forEach(Runnable::run);
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void inLockedTransaction(long id, Runnable code) {
			code.run();
		}

		@DistributedLock(name = "account", key = "#id")
		void underLock(long id, Runnable code) {
			code.run();
		}

		@DistributedLock(name = "supplier", permits = "2")
		@Transactional
		void inTransactionWithPermit(Runnable code) {
			code.run();
		}

		@DistributedLock(name = "account", key = "#id")
		@DistributedLock(name = "fees")
		@Transactional
		void inTransactionWithBothLocks(long id, Runnable... steps) {
			List.of(steps).forEach(Runnable::run);
		}

	}

}
