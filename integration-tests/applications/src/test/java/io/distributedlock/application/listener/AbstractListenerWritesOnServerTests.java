package io.distributedlock.application.listener;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Adds the tests for drivers that tell whether the listener has used its connection.
 */
@ExtendWith(OutputCaptureExtension.class)
abstract class AbstractListenerWritesOnServerTests extends ListenerWritesIntegrationTests {

	@Test
	void codeThatMayNotWriteLeavesTheListenersWorkAlone() {
		afterCommit(() -> {
			credit();
			this.wallets.bare(this::stored);
			this.wallets.reading();
			assertThat(stored()).isZero();
		});
		assertThat(stored()).isOne();
	}

	@Test
	void codeThatMayNotWriteLeavesTheWorkOfAnEarlierListenerAlone() {
		afterCommit(() -> {
			credit();
			afterCommit(ledger(), () -> this.wallets.bare(this::stored));
			assertThat(stored()).isZero();
		});
		assertThat(stored()).isOne();
	}

	@Test
	void commitOfTheListenersOwnWorkCausesTheWarning(CapturedOutput output) {
		afterCommit(() -> this.wallets.watched(this::credit));
		assertThat(output).doesNotContain("Wallets.watched has joined");
		afterCommit(() -> {
			credit();
			this.wallets.watched(this::credit);
			assertThat(stored()).isEqualTo(3);
		});
		assertThat(output).contains("Wallets.watched has joined a transaction that has already completed");
	}

	@Test
	void lockInAnOldSnapshotIsRefusedInACallback() {
		assertThatExceptionOfType(IllegalTransactionStateException.class)
			.isThrownBy(() -> inCallback(() -> inSnapshot(() -> {
				this.nextHolder.update("update wallet set credits = 10");
				this.wallets.joined(this::credit);
			})));
		assertThat(stored()).isEqualTo(10);
	}

	@Test
	void lockInASnapshotIsNotRefusedInTheCallbackOfAListener() {
		afterCommit(() -> inCallback(() -> inSnapshot(() -> this.wallets.joined(this::credit))));
		assertThat(stored()).isOne();
	}

	/**
	 * Run code in a new transaction that has already read.
	 */
	private void inSnapshot(Runnable code) {
		TransactionTemplate repeatable = newTransaction();
		repeatable.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		repeatable.executeWithoutResult((_) -> {
			credits();
			code.run();
		});
	}

}
