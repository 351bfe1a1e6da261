package io.distributedlock.transaction;

import io.distributedlock.LockSpec;
import io.distributedlock.engine.Surroundings;

/**
 * The transaction and the persistence context around the locked sections of a thread.
 *
 * @param earlierReads checks the data that was read before a lock
 */
record TransactionSurroundings(EarlierReads earlierReads) implements Surroundings {

	@Override
	public void beforeAcquire(LockSpec spec) {
		TransactionLocks locks = TransactionLocks.current();
		if (locks == null || !locks.isApart()) {
			this.earlierReads.check(spec, locks != null);
		}
	}

	@Override
	public boolean postponeRelease(Runnable release) {
		TransactionLocks locks = TransactionLocks.current();
		if (locks == null || locks.isApart()) {
			return false;
		}
		locks.add(release);
		return true;
	}

}
