package io.distributedlock.application.combinations;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.InvalidLockTokenException;
import io.distributedlock.LockLostException;
import io.distributedlock.application.combinations.Cell.Call;
import io.distributedlock.application.combinations.Cell.End;
import io.distributedlock.application.combinations.Cell.Lock;
import org.jspecify.annotations.Nullable;

import org.springframework.transaction.UnexpectedRollbackException;

/**
 * What the manual promises for the calls of one cell.
 */
final class Rules {

	private final Cell cell;

	private final boolean jpa;

	private int effects;

	private boolean marked;

	private boolean lockTokenLost;

	Rules(Cell cell, boolean jpa) {
		this.cell = cell;
		this.jpa = jpa;
	}

	Outcome call(End end) {
		Class<? extends Throwable> failure = attempt(end);
		if (this.cell.call() == Call.RETRYABLE && failure != null && failure != DuplicateCallException.class) {
			failure = attempt(End.COMMIT);
		}
		return new Outcome(failure, this.effects, this.marked);
	}

	boolean isLockTokenLost() {
		return this.lockTokenLost;
	}

	/**
	 * Return how many warnings say that the code has joined a completed transaction. With
	 * JDBC, there is none if the driver tells that the listener has done nothing.
	 */
	int warningsOfLateWrites(boolean driverTells) {
		Lock lock = this.cell.lock();
		boolean joins = this.cell.call() == Call.JOINS_COMPLETED && lock != Lock.NO_LOCK && !lock.isFenced();
		return (joins && (this.jpa || !driverTells)) ? 1 : 0;
	}

	private @Nullable Class<? extends Throwable> attempt(End end) {
		Lock lock = this.cell.lock();
		Call call = this.cell.call();
		// 1. A refused call has no effect
		if (this.marked) {
			return DuplicateCallException.class;
		}
		if (this.lockTokenLost) {
			return InvalidLockTokenException.class;
		}
		if (lock.isFenced() && call.joins()) {
			return IllegalStateException.class;
		}
		// 2. A transaction commits unless its code or its lock fails. Without one,
		// nothing is undone
		boolean lost = (end == End.LOST && lock != Lock.NO_LOCK) || (end == End.OVERTAKEN && lock.isFenced());
		boolean transactional = call != Call.NO_TRANSACTION;
		boolean rolledBack = transactional && (lost || end == End.EXCEPTION || end == End.ROLLBACK_ONLY
				|| (end == End.CALLER_FAILS && call.joins()));
		boolean dropped = this.jpa && call == Call.JOINS_COMPLETED;
		this.effects += ((!rolledBack && !dropped) || commitsDespiteRollbackOnly(end)) ? 1 : 0;
		this.lockTokenLost = lost && lock == Lock.LOCK_TOKEN;
		// 3. The caller learns of each failure, except a rollback that the code has
		// asked of its own transaction
		if (end == End.EXCEPTION) {
			return Work.Declined.class;
		}
		if (lost && transactional) {
			return LockLostException.class;
		}
		if (lock.isFenced() && !transactional) {
			return IllegalStateException.class;
		}
		if (end == End.ROLLBACK_ONLY && call.joins() && call != Call.NESTED) {
			return UnexpectedRollbackException.class;
		}
		// 4. A call that returns has succeeded, unless it was rolled back
		this.marked = lock.isOnce() && !rolledBack;
		return (end == End.CALLER_FAILS) ? Work.Declined.class : null;
	}

	/**
	 * Spring's manager for JDBC does not look at the flag again after the listeners. It
	 * commits, and then reports a rollback, with or without a lock.
	 */
	private boolean commitsDespiteRollbackOnly(End end) {
		return !this.jpa && this.cell.call() == Call.BEFORE_COMMIT && end == End.ROLLBACK_ONLY;
	}

	/**
	 * The state after a call.
	 *
	 * @param failure what its caller has got, or null
	 * @param effects how often the work of the cell has been stored so far
	 * @param marked whether {@code onceFor} has left its mark
	 */
	record Outcome(@Nullable Class<? extends Throwable> failure, int effects, boolean marked) {
	}

}
