package io.distributedlock.transaction;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLostException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.testsupport.Patience;
import io.distributedlock.transaction.Till.Access;
import io.distributedlock.transaction.Till.Fault;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests commits that fail with a checked exception, whose end Spring does not report.
 */
@Tag("internals")
class UnreportedEndTests {

	private static final LockSpec LOCK = LockSpec.of("till").withWaitTime(Duration.ofSeconds(30));

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final List<Boolean> heldAtCommit = new CopyOnWriteArrayList<>();

	private Till till;

	private LockOperations locks;

	@AfterEach
	void stop() {
		this.context.close();
		this.till.close();
	}

	@ParameterizedTest
	@EnumSource(names = { "JDBC", "HIBERNATE" })
	void lockIsReleasedAlthoughItsThreadTakesNoFurtherLock(Access access) {
		start(access);
		failToCommit(this::deposit);
		awaitRelease();
		// JDBC commits when Spring restores auto-commit
		int balance = (access == Access.JDBC) ? 1 : 0;
		assertThat(this.till.balance()).isEqualTo(balance);
		CompletableFuture.runAsync(() -> inNewTransaction(this::deposit)).join();
		assertThat(this.till.balance()).isEqualTo(balance + 1);
	}

	@Test
	@Tag("full")
	void lockOutlastsTheCommitThatRestoringAutoCommitCauses() {
		start(Access.JDBC);
		failToCommit(() -> {
			deposit();
			observe("setAutoCommit");
		});
		assertThat(this.heldAtCommit).containsExactly(true);
		awaitRelease();
		assertThat(this.till.balance()).isOne();
	}

	@Test
	void retryOnTheSameThreadKeepsTheLockUntilItsOwnCommit() {
		start(Access.JDBC);
		failToCommit(this::deposit);
		inNewTransaction(() -> {
			deposit();
			observe("commit");
		});
		assertThat(this.heldAtCommit).containsExactly(true);
		assertThat(isHeld()).isFalse();
		assertThat(this.till.balance()).isEqualTo(2);
	}

	@Test
	@Tag("full")
	void outerTransactionKeepsALockThatAFailedInnerOneHad() {
		start(Access.JDBC);
		inNewTransaction(() -> {
			failToCommit(this::deposit);
			deposit();
			observe("commit");
		});
		assertThat(this.heldAtCommit).containsExactly(true);
		assertThat(isHeld()).isFalse();
		assertThat(this.till.balance()).isEqualTo(2);
	}

	@Test
	void callWithOnceForCountsAsFailedAlthoughItsTransactionKeepsNoLock() {
		start(Access.HIBERNATE);
		Sales sales = this.context.getBean(Sales.class);
		this.locks.executeWithoutResult(LOCK, (outer) -> {
			failToCommit(() -> sales.once(this.till::deposit));
			inNewTransaction(() -> sales.once(this.till::deposit));
		});
		assertThat(this.till.balance()).isOne();
	}

	@Test
	void failureInAListenerIsNotTakenForALostConnection() {
		start(Access.JDBC);
		assertThatException().isThrownBy(() -> inNewTransaction(() -> {
			deposit();
			this.till.manager().addListener(new CheckedFailure());
		}));
		this.locks.acquire(LOCK).release();
		assertThat(isHeld()).isFalse();
	}

	@ParameterizedTest
	@EnumSource(names = { "JDBC", "HIBERNATE" })
	void lockIsReleasedIfTheManagerIsNotABean(Access access) {
		startWithoutManagerBean(access);
		failToCommit(this::deposit);
		awaitRelease();
		assertThat(this.till.balance()).isEqualTo((access == Access.JDBC) ? 1 : 0);
	}

	@Test
	@Tag("full")
	void lockOutlastsEachCommitOfAManagerThatIsNotABean() {
		startWithoutManagerBean(Access.JDBC);
		failToCommit(() -> {
			deposit();
			observe("setAutoCommit");
		});
		inNewTransaction(() -> {
			deposit();
			observe("commit");
		});
		assertThat(this.heldAtCommit).containsExactly(true, true);
		assertThat(isHeld()).isFalse();
		assertThat(this.till.balance()).isEqualTo(2);
	}

	@Test
	void checkedExceptionDoesNotCommitTheWorkOfALostLock() {
		start(Access.JDBC);
		Throwable failure = catchThrowable(() -> inNewTransaction(() -> {
			deposit();
			this.context.getBean(LockTemplate.class).forceRelease(LOCK.key()).toCompletableFuture().join();
			Patience.await().pollInSameThread().until(() -> catchThrowable(this.locks::ensureNoneLost) != null);
			TransactionSynchronizationManager.registerSynchronization(new CheckedFailure());
		}));
		assertThat(this.till.balance()).isZero();
		assertThat(failure).isInstanceOf(LockLostException.class).hasMessageContaining("rolled back");
	}

	private void start(Access access) {
		this.till = new Till(access);
		this.context.registerBean(AbstractPlatformTransactionManager.class, this.till::manager);
		startLocks();
	}

	private void startWithoutManagerBean(Access access) {
		this.till = new Till(access);
		startLocks();
	}

	private void startLocks() {
		TestPropertyValues.of("distributed-lock.store=memory").applyTo(this.context);
		this.context.register(Sales.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.locks = this.context.getBean(LockOperations.class);
	}

	private void deposit() {
		this.locks.executeWithoutResult(LOCK, (lease) -> this.till.deposit());
	}

	private void inNewTransaction(Runnable work) {
		TransactionTemplate transaction = new TransactionTemplate(this.till.manager());
		transaction.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		transaction.executeWithoutResult((status) -> work.run());
	}

	private void failToCommit(Runnable work) {
		assertThatException().isThrownBy(() -> inNewTransaction(() -> {
			work.run();
			TransactionSynchronizationManager.registerSynchronization(new CheckedFailure());
		})).isInstanceOf(IOException.class);
	}

	/**
	 * Hold up the next call of a method of the connection until the transactions have
	 * been checked several times, and record whether the lock is still held then.
	 */
	private void observe(String method) {
		this.till.fault = (called) -> {
			if (called.equals(method)) {
				this.till.fault = Fault.NONE;
				AtomicInteger checks = new AtomicInteger();
				UnreportedEnd probe = UnreportedEnd.watch(new Object(), () -> checks.incrementAndGet() < 0,
						Thread::yield);
				Patience.await().until(() -> checks.get() >= 3);
				probe.cancel();
				this.heldAtCommit.add(isHeld());
			}
		};
	}

	private void awaitRelease() {
		Patience.await().until(() -> !isHeld());
	}

	private boolean isHeld() {
		return this.locks.inspect(LOCK).held();
	}

	/**
	 * Fails a commit as code in Kotlin or with Lombok can.
	 */
	private static final class CheckedFailure implements TransactionSynchronization, TransactionExecutionListener {

		@Override
		public void beforeCommit(boolean readOnly) {
			CheckedFailure.<RuntimeException>raise();
		}

		@Override
		public void beforeCommit(TransactionExecution transaction) {
			CheckedFailure.<RuntimeException>raise();
		}

		@SuppressWarnings("unchecked")
		private static <E extends Exception> void raise() throws E {
			throw (E) new IOException("cannot be written");
		}

	}

	static class Sales {

		@DistributedLock(name = "till", onceFor = "1h")
		void once(Runnable work) {
			work.run();
		}

	}

}
