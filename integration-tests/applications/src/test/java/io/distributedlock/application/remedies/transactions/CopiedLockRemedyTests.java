package io.distributedlock.application.remedies.transactions;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockMode;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.OnContention;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Copies locks with further attributes to the outermost transaction, as the messages and
 * the manual say. The direct callers of the inner method must keep their rules.
 */
@Tag("full")
@Tag("boot-neutral")
class CopiedLockRemedyTests {

	@AutoClose
	private final Bank bank = new Bank();

	private Accounts accounts;

	private Callers callers;

	@BeforeEach
	void start() {
		this.bank.startWithJdbc(Accounts.class, Callers.class);
		this.accounts = this.bank.get(Accounts.class);
		this.callers = this.bank.get(Callers.class);
	}

	@Test
	void onlyACopyWithTheWaitTimeRejectsADoubleClick() {
		assertThatTheManualSays("So copy all its attributes");
		Runnable refund = () -> this.accounts.refund(1);
		List<CompletableFuture<Void>> secondClick = new ArrayList<>();
		this.callers.withNameAndKey(1, refund, () -> {
			secondClick.add(this.bank.inBackground(() -> this.callers.withNameAndKey(1, refund)));
			this.bank.awaitWaiter("account::1");
		});
		secondClick.getFirst().join();
		assertThat(this.bank.balances()).containsExactly(2, 0);

		this.callers.withoutWaiting(1, refund, () -> {
			assertThatItIsRefusedAtOnce(() -> this.callers.withoutWaiting(1, refund));
			assertThatItIsRefusedAtOnce(refund);
		});
		assertThat(this.bank.balances()).containsExactly(3, 0);
	}

	@Test
	void copyOfASharedLockAdmitsOtherReadersButNoWriter() {
		this.callers.shared(1, () -> this.accounts.audit(1), () -> {
			this.bank.inBackground(() -> this.accounts.audit(1)).join();
			assertThatItIsRefusedAtOnce(() -> this.accounts.refund(1));
		});
		assertThat(this.bank.balances()).containsExactly(0, 0);
	}

	@Test
	void copyWithoutOnceForKeepsTheMarks() {
		assertThatTheManualSays("| `onceFor` | Leave it off the copy");
		this.accounts.welcome(1);
		assertThatExceptionOfType(DuplicateCallException.class)
			.isThrownBy(() -> this.callers.withNameAndKey(1, () -> this.accounts.welcome(1)));
		this.callers.withNameAndKey(2, () -> this.accounts.welcome(2));
		assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> this.accounts.welcome(2));
		assertThat(this.bank.balances()).containsExactly(1, 1);
	}

	@Test
	void copyWithMinHoldRejectsAnEarlyRepeatButNotASecondInnerCall() {
		assertThatTheManualSays("Copy it only if each outer call makes exactly one inner call");
		Runnable bonus = () -> this.accounts.payBonus(1);
		this.callers.withMinHold(1, bonus);
		assertThatItIsRefusedAtOnce(() -> this.callers.withMinHold(1, bonus));
		bonus.run();
		assertThat(this.bank.balances()).containsExactly(1, 0);

		this.callers.withMinHold(2, () -> this.accounts.payBonus(2), () -> this.accounts.payBonus(2));
		assertThat(this.bank.balances()).containsExactly(1, 2);
	}

	@Test
	void optionalStepAfterTheTransactionIsSkippedAlone() {
		assertThatTheManualSays("call the locked method before or after the transaction");
		for (int order = 0; order < 3; order++) {
			this.callers.inTransaction(() -> this.accounts.add(2));
			this.accounts.payBonus(1);
		}
		assertThat(this.bank.balances()).containsExactly(1, 3);
	}

	private void assertThatItIsRefusedAtOnce(Runnable call) {
		assertThatExceptionOfType(CompletionException.class).isThrownBy(() -> this.bank.inBackground(call).join())
			.havingCause()
			.isInstanceOfSatisfying(LockNotAcquiredException.class,
					(ex) -> assertThat(ex.getWaited()).as("the default is a minute")
						.isLessThan(Duration.ofSeconds(30)));
	}

	private static void assertThatTheManualSays(String words) {
		assertThat(Path.of("../../docs/reference/transactions.md")).content(StandardCharsets.UTF_8).contains(words);
	}

	static class Accounts {

		private final JdbcTemplate jdbc;

		Accounts(JdbcTemplate jdbc) {
			this.jdbc = jdbc;
		}

		@DistributedLock(name = "account", key = "#id", waitTime = "0")
		@Transactional
		void refund(long id) {
			add(id);
		}

		@DistributedLock(name = "account", key = "#id", waitTime = "0", mode = LockMode.SHARED)
		@Transactional
		void audit(long id) {
			this.jdbc.queryForObject("select balance from account where id = ?", Integer.class, id);
		}

		@DistributedLock(name = "account", key = "#id", onceFor = "1h")
		@Transactional
		void welcome(long id) {
			add(id);
		}

		@DistributedLock(name = "account", key = "#id", waitTime = "0", minHold = "1h",
				onContention = OnContention.SKIP)
		@Transactional
		void payBonus(long id) {
			add(id);
		}

		void add(long id) {
			this.jdbc.update("update account set balance = balance + 1 where id = ?", id);
		}

	}

	static class Callers {

		@Transactional
		void inTransaction(Runnable step) {
			step.run();
		}

		@DistributedLock(name = "account", key = "#id")
		@Transactional
		void withNameAndKey(long id, Runnable... steps) {
			List.of(steps).forEach(Runnable::run);
		}

		@DistributedLock(name = "account", key = "#id", waitTime = "0")
		@Transactional
		void withoutWaiting(long id, Runnable... steps) {
			List.of(steps).forEach(Runnable::run);
		}

		@DistributedLock(name = "account", key = "#id", waitTime = "0", mode = LockMode.SHARED)
		@Transactional
		void shared(long id, Runnable... steps) {
			List.of(steps).forEach(Runnable::run);
		}

		@DistributedLock(name = "account", key = "#id", waitTime = "0", minHold = "1h")
		@Transactional
		void withMinHold(long id, Runnable... steps) {
			List.of(steps).forEach(Runnable::run);
		}

	}

}
