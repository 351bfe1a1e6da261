package io.distributedlock.application.combinations;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockToken;
import io.distributedlock.application.combinations.Application.AfterCommit;
import io.distributedlock.application.combinations.Application.BeforeCommit;
import io.distributedlock.application.combinations.Cell.Call;
import io.distributedlock.application.combinations.Cell.End;
import io.distributedlock.application.combinations.Cell.Lock;
import io.distributedlock.application.combinations.Rules.Outcome;
import io.distributedlock.test.TestLocks;
import jakarta.persistence.EntityManager;
import org.jspecify.annotations.Nullable;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Makes the calls of one cell, and compares what happens with the {@link Rules}.
 */
final class Trial {

	private final Application application;

	private final Cell cell;

	private final Methods methods;

	private final LockOperations locks;

	private final TestLocks testLocks;

	private final JdbcTemplate sql;

	private final LockSpec spec;

	private final AtomicReference<End> nextEnd = new AtomicReference<>();

	private @Nullable LockToken token;

	Trial(Application application, Cell cell) {
		this.application = application;
		this.cell = cell;
		this.methods = application.context.getBean(cell.lock().name(), Methods.class);
		this.locks = application.context.getBean(LockOperations.class);
		this.testLocks = application.context.getBean(TestLocks.class);
		this.sql = new JdbcTemplate(application.pool);
		this.spec = (cell.lock() == Lock.JOB) ? LockSpec.ofKey(cell.id()) : LockSpec.of("cell", cell.id());
	}

	/**
	 * Call with the end of the cell, and then once more, as a second click does.
	 */
	void run() throws Exception {
		this.sql.update("insert into Tally (id, effects) values (?, 0)", this.cell.id());
		if (this.cell.lock() == Lock.LOCK_TOKEN) {
			this.token = this.locks.execute(this.spec, (lease) -> lease.toLockToken(Duration.ofHours(1), null));
		}
		Rules rules = new Rules(this.cell, this.application.factory != null);
		this.application.lateWrites.list.clear();
		for (End end : List.of(this.cell.end(), End.COMMIT)) {
			this.nextEnd.set(end);
			Throwable failure = catchThrowable(this::call);
			assertThat(new Outcome((failure != null) ? failure.getClass() : null, effects(), isMarked()))
				.as("%s in %s, whose caller got %s", end, this.cell, failure)
				.isEqualTo(rules.call(end));
			assertThat(this.testLocks.isHeld(this.spec.key())).as("lock is held")
				.isEqualTo(this.token != null && !rules.isLockTokenLost());
			assertNothingIsLeftOnTheThread();
			this.application.executor.submit(this::assertNothingIsLeftOnTheThread).get();
			assertThat(this.application.pool.getHikariPoolMXBean().getActiveConnections()).isZero();
		}
		assertThat(this.application.lateWrites.list)
			.hasSize(rules.warningsOfLateWrites(!this.application.pool.getJdbcUrl().startsWith("jdbc:h2:")));
		if (this.token != null && !rules.isLockTokenLost()) {
			this.locks.release(this.spec, this.token);
		}
		assertThat(List.of(this.spec.key(), "cell::-" + this.cell.id())).noneMatch(this.testLocks::isHeld);
	}

	private void call() throws Throwable {
		Work work = new Work(this.cell.id(), this::underLockToken);
		switch (this.cell.call()) {
			case NO_TRANSACTION -> this.methods.bare(work);
			case OWN_TRANSACTION -> this.methods.required(work);
			case CALLERS_TRANSACTION -> inTransaction(() -> this.methods.required(work));
			case REQUIRES_NEW -> inTransaction(() -> this.methods.requiresNew(work));
			case NESTED -> inTransaction(() -> this.methods.nested(work));
			case BEFORE_COMMIT -> inTransaction(() -> publish(new BeforeCommit(() -> this.methods.required(work))));
			case AFTER_COMMIT, AFTER_ANOTHER_LISTENER -> afterCommit(() -> this.methods.requiresNew(work));
			case JOINS_COMPLETED -> afterCommit(() -> this.methods.required(work));
			case OPEN_IN_VIEW -> inView(() -> this.methods.required(work));
			case ASYNC -> async(work);
			case RETRYABLE -> this.methods.retryable(work);
		}
	}

	private void async(Work work) throws Throwable {
		this.methods.async(work);
		Throwable failure = this.application.executor.submit(() -> this.application.asyncFailure.getAndSet(null)).get();
		if (failure != null) {
			throw failure;
		}
	}

	private void inTransaction(Runnable call) {
		boolean fails = this.nextEnd.get() == End.CALLER_FAILS;
		new TransactionTemplate(this.application.manager).executeWithoutResult((status) -> {
			call.run();
			if (fails) {
				throw new Work.Declined();
			}
		});
	}

	private void publish(Object event) {
		this.application.context.publishEvent(event);
	}

	/**
	 * The listener is the caller, because Spring only logs what a listener throws.
	 */
	private void afterCommit(Runnable call) throws Throwable {
		AtomicReference<@Nullable Throwable> failure = new AtomicReference<>(new AssertionError("No event"));
		inTransaction(() -> {
			if (this.cell.call() == Call.AFTER_ANOTHER_LISTENER) {
				Methods other = this.application.context.getBean(Lock.NO_LOCK.name(), Methods.class);
				publish(new AfterCommit(() -> other.requiresNew(new Work(0, this::effects))));
			}
			publish(new AfterCommit(() -> failure.set(catchThrowable(call::run))));
		});
		if (failure.get() != null) {
			throw failure.get();
		}
	}

	/**
	 * Does what Spring's interceptor and a controller that reads the entity do.
	 */
	private void inView(Runnable call) {
		try (EntityManager entities = this.application.factory.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(this.application.factory, new EntityManagerHolder(entities));
			entities.find(Tally.class, this.cell.id());
			call.run();
		}
		finally {
			TransactionSynchronizationManager.unbindResource(this.application.factory);
		}
	}

	private void underLockToken() {
		if (this.token == null) {
			work();
			return;
		}
		this.locks.execute(this.spec, this.token, (lease) -> {
			work();
			return "done";
		});
	}

	private void work() {
		boolean transactional = this.cell.call() != Call.NO_TRANSACTION;
		if (this.application.factory != null && transactional) {
			EntityManagerFactoryUtils.getTransactionalEntityManager(this.application.factory)
				.find(Tally.class, this.cell.id()).effects++;
		}
		else {
			this.sql.update("update Tally set effects = effects + 1 where id = ?", this.cell.id());
		}
		End end = this.nextEnd.getAndSet(End.COMMIT);
		if (transactional && this.cell.lock() != Lock.NO_LOCK && end != End.LOST) {
			expectLockAtTheCommit();
		}
		if (end == End.EXCEPTION) {
			throw new Work.Declined();
		}
		if (end == End.ROLLBACK_ONLY && transactional) {
			TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
		}
		if (end == End.LOST && this.cell.lock() != Lock.NO_LOCK) {
			this.testLocks.lose(this.spec.key());
		}
		if (end == End.OVERTAKEN && this.cell.lock().isFenced()) {
			overtake();
		}
	}

	private void expectLockAtTheCommit() {
		TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

			@Override
			public void afterCommit() {
				assertThat(Trial.this.testLocks.isHeld(Trial.this.spec.key())).as("lock is held at the commit")
					.isTrue();
			}

		});
	}

	private void overtake() {
		try (Connection other = this.application.pool.getConnection(); Statement statement = other.createStatement()) {
			statement.executeUpdate("update distributed_lock_fence set holder = 0 where holder <> 0");
		}
		catch (SQLException ex) {
			throw new AssertionError(ex);
		}
	}

	private int effects() {
		return this.sql.queryForObject("select effects from Tally where id = ?", Integer.class, this.cell.id());
	}

	private boolean isMarked() {
		String method = switch (this.cell.call()) {
			case NO_TRANSACTION -> "bare";
			case OWN_TRANSACTION, CALLERS_TRANSACTION, BEFORE_COMMIT, JOINS_COMPLETED, OPEN_IN_VIEW -> "required";
			case REQUIRES_NEW, AFTER_COMMIT, AFTER_ANOTHER_LISTENER -> "requiresNew";
			case NESTED -> "nested";
			case ASYNC -> "async";
			case RETRYABLE -> "retryable";
		};
		String type = Application.typeOf(this.cell.lock()).getName().replace('$', '-');
		return this.testLocks.isHeld("once.%s.%s::%s".formatted(type, method, this.spec.key()));
	}

	private void assertNothingIsLeftOnTheThread() {
		assertThat(LockLease.current()).isEmpty();
		this.locks.ensureNoneLost();
		assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
		assertThat(TransactionSynchronizationManager.isSynchronizationActive()).isFalse();
	}

}
