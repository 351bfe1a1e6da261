package io.distributedlock.transaction;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.once.OnceCall;

import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The calls with {@code onceFor} whose work is part of one blocking transaction. They
 * learn its outcome before {@link TransactionLocks} releases their locks.
 */
final class JoinedCalls implements TransactionSynchronization {

	private final List<OnceCall> calls = new ArrayList<>();

	/**
	 * How many calls came before each savepoint. An unknown one is older than all calls.
	 */
	private final IdentityHashMap<Object, Integer> savepoints = new IdentityHashMap<>();

	/**
	 * Return the calls of the current transaction, which must be open.
	 */
	static JoinedCalls current() {
		for (TransactionSynchronization each : TransactionSynchronizationManager.getSynchronizations()) {
			if (each instanceof JoinedCalls calls) {
				return calls;
			}
		}
		JoinedCalls calls = new JoinedCalls();
		TransactionSynchronizationManager.registerSynchronization(calls);
		return calls;
	}

	void add(OnceCall call) {
		call.joinCaller();
		this.calls.add(call);
	}

	@Override
	public void savepoint(Object savepoint) {
		this.savepoints.put(savepoint, this.calls.size());
	}

	@Override
	public void savepointRollback(Object savepoint) {
		complete(Math.min(this.savepoints.getOrDefault(savepoint, 0), this.calls.size()), false);
	}

	@Override
	public void afterCompletion(int status) {
		complete(0, status == STATUS_COMMITTED);
	}

	private void complete(int from, boolean committed) {
		List<OnceCall> completed = this.calls.subList(from, this.calls.size());
		completed.stream().map((call) -> call.callerCompleted(committed)).toList().forEach(CompletableFuture::join);
		completed.clear();
	}

}
