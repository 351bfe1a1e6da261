package io.distributedlock.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.testsupport.EmptyTransactions;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests that a lock outlasts all synchronizations of its transaction, and is released
 * however the transaction ends.
 */
class TransactionEndTests {

	private static final LockSpec LOCK = LockSpec.of("counter").withWaitTime(Duration.ZERO);

	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	private final TransactionPostProcessor processor = new TransactionPostProcessor(true, false,
			PlainTransactions.warningOfStaleReads());

	private final Transactions manager = new Transactions();

	private final List<Boolean> heldAtCompletion = new ArrayList<>();

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@ParameterizedTest
	@CsvSource({ "COMMIT,true", "COMMIT,false", "ROLLBACK,true", "ROLLBACK,false", "COMMIT_FAILS,true",
			"COMMIT_FAILS,false", "ROLLBACK_FAILS,true", "ROLLBACK_FAILS,false", "BEFORE_COMMIT_FAILS,true",
			"BEFORE_COMMIT_FAILS,false", "AFTER_COMMIT_FAILS,true", "AFTER_COMMIT_FAILS,false" })
	void lockOutlastsLaterSynchronizations(Ending ending, boolean managerIsABean) {
		connect(managerIsABean);
		this.manager.fails = ending == Ending.COMMIT_FAILS || ending == Ending.ROLLBACK_FAILS;
		Throwable failure = catchThrowable(
				() -> new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
					this.locks.acquire(LOCK).release();
					register(new Observer(ending));
					if (ending == Ending.ROLLBACK || ending == Ending.ROLLBACK_FAILS) {
						status.setRollbackOnly();
					}
				}));
		assertThat(failure != null).isEqualTo(ending.name().endsWith("FAILS"));
		assertThat(this.heldAtCompletion).isNotEmpty().containsOnly(true);
		assertThat(isHeld()).isFalse();
		assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
	}

	@Test
	void transactionOfAnotherSynchronizationDoesNotReleaseTheLock() {
		connect(true);
		TransactionTemplate transaction = new TransactionTemplate(this.manager);
		transaction.executeWithoutResult((status) -> {
			this.locks.acquire(LOCK).release();
			register(new TransactionSynchronization() {

				@Override
				public void afterCompletion(int completion) {
					transaction.executeWithoutResult((own) -> TransactionEndTests.this.locks.acquire(LOCK).release());
					TransactionEndTests.this.heldAtCompletion.add(isHeld());
				}

			});
		});
		assertThat(this.heldAtCompletion).containsExactly(true);
		assertThat(isHeld()).isFalse();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void lockThatIsTakenAfterTheCommitIsReleased(boolean managerIsABean) {
		connect(managerIsABean);
		new TransactionTemplate(this.manager)
			.executeWithoutResult((status) -> register(new TransactionSynchronization() {

				@Override
				public void afterCommit() {
					TransactionEndTests.this.locks.acquire(LOCK).release();
				}

			}));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void minHoldKeepsOutALaterCallOfTheSameTransaction() {
		connect(true);
		new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
			this.locks.acquire(LOCK.withMinHold(Duration.ofHours(1))).release();
			assertThat(this.locks.tryAcquire(LOCK)).isEmpty();
		});
	}

	@Test
	void minHoldOfALaterCallOutlastsTheTransaction() {
		connect(true);
		new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
			this.locks.acquire(LOCK).release();
			this.locks.acquire(LOCK.withMinHold(Duration.ofHours(1))).release();
		});
		assertThat(isHeld()).isTrue();
	}

	@Test
	void workThatHasLeftTheThreadKeepsOutALaterCallOfTheSameTransaction() {
		connect(true);
		new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
			try (LockLease running = this.locks.acquire(LOCK)) {
				running.detach();
				assertThat(this.locks.tryAcquire(LOCK)).isEmpty();
			}
		});
	}

	@Test
	void endedTransactionOfAnotherManagerDoesNotKeepTheLock() {
		connect(true);
		Transactions other = new Transactions();
		this.processor.postProcessBeforeInitialization(other, "other");
		TransactionTemplate transaction = new TransactionTemplate(this.manager);
		new TransactionTemplate(other).executeWithoutResult((outer) -> transaction.execute((inner) -> "done"));
		transaction.executeWithoutResult((status) -> this.locks.acquire(LOCK).release());
		assertThat(isHeld()).isFalse();
	}

	@Test
	void failingListenerOfTheApplicationDoesNotKeepTheLock() {
		this.manager.addListener(new TransactionExecutionListener() {

			@Override
			public void afterCommit(TransactionExecution transaction, @Nullable Throwable commitFailure) {
				throw new IllegalStateException("listener");
			}

		});
		connect(true);
		assertThatIllegalStateException().isThrownBy(() -> new TransactionTemplate(this.manager)
			.executeWithoutResult((status) -> this.locks.acquire(LOCK).release()));
		assertThat(isHeld()).isFalse();
	}

	private void connect(boolean managerIsABean) {
		this.processor.postProcessBeforeInitialization(this.locks, "locks");
		if (managerIsABean) {
			this.processor.postProcessBeforeInitialization(this.manager, "manager");
		}
	}

	private boolean isHeld() {
		return this.locks.inspect(LOCK).held();
	}

	private static void register(TransactionSynchronization synchronization) {
		TransactionSynchronizationManager.registerSynchronization(synchronization);
	}

	enum Ending {

		COMMIT, ROLLBACK, COMMIT_FAILS, ROLLBACK_FAILS, BEFORE_COMMIT_FAILS, AFTER_COMMIT_FAILS

	}

	/**
	 * Records whether the lock is held at the completion. After a commit, it registers
	 * another one, as the first write of a {@code RedisTemplate} would.
	 */
	private final class Observer implements TransactionSynchronization {

		private final Ending ending;

		Observer(Ending ending) {
			this.ending = ending;
		}

		@Override
		public void beforeCommit(boolean readOnly) {
			if (this.ending == Ending.BEFORE_COMMIT_FAILS) {
				throw new TransactionSystemException("before the commit");
			}
		}

		@Override
		public void afterCommit() {
			if (this.ending == Ending.AFTER_COMMIT_FAILS) {
				throw new IllegalStateException("after the commit");
			}
			register(new Observer(this.ending));
		}

		@Override
		public void afterCompletion(int status) {
			TransactionEndTests.this.heldAtCompletion.add(isHeld());
		}

	}

	private static final class Transactions extends EmptyTransactions {

		private boolean fails;

		@Override
		protected void doCommit(DefaultTransactionStatus status) {
			if (this.fails) {
				throw new TransactionSystemException("no connection");
			}
		}

		@Override
		protected void doRollback(DefaultTransactionStatus status) {
			doCommit(status);
		}

	}

}
