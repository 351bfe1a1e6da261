package io.distributedlock.test;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.JobRecordStore;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockPage;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.store.StoreListener;
import io.distributedlock.store.StoreStatus;
import io.distributedlock.store.TokenOwner;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;

/**
 * Store in memory that fails for the application during an outage, but not for the test.
 */
final class TestLockStore implements LockStore, JobRecordStore, AopInfrastructureBean {

	private final MemoryLockStore locks = new MemoryLockStore();

	private final Set<String> jobsOfThisTest = ConcurrentHashMap.newKeySet();

	/**
	 * The locks that the store keeps after their release, by key.
	 */
	private final Map<String, LeaseRequest> minHolds = new ConcurrentHashMap<>();

	private volatile boolean outage;

	private volatile @Nullable StoreListener listener;

	/**
	 * Return the locks, unaffected by an outage.
	 */
	MemoryLockStore locks() {
		return this.locks;
	}

	/**
	 * Let the owners of a simulated instance queue up for locks. The store drops the
	 * waiters of instances that it does not know.
	 */
	void admit(String instance) {
		this.locks.start(instance, new PollingInstance());
	}

	void setOutage(boolean outage) {
		this.outage = outage;
	}

	/**
	 * End the lease of one holder, and tell the application.
	 */
	void revoke(String key, String owner) {
		this.locks.release(new LeaseRequest(key, owner, Duration.ZERO));
		StoreListener application = this.listener;
		if (application != null) {
			application.revoked(owner);
		}
	}

	private <T> CompletionStage<T> unlessOutage(Supplier<CompletionStage<T>> operation) {
		return this.outage ? CompletableFuture.failedStage(new LockStoreUnavailableException(
				"The store of the locks fails, because the test simulates an outage", null)) : operation.get();
	}

	@Override
	public CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
		return unlessOutage(() -> this.locks.acquire(request, enqueue));
	}

	@Override
	public CompletionStage<List<AcquireReply>> recheck(List<LeaseRequest> requests) {
		return unlessOutage(() -> this.locks.recheck(requests));
	}

	@Override
	public CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
		return unlessOutage(() -> this.locks.renew(requests));
	}

	@Override
	public CompletionStage<Boolean> release(LeaseRequest request) {
		return unlessOutage(() -> this.locks.release(request));
	}

	@Override
	public CompletionStage<Boolean> keep(LeaseRequest request) {
		return unlessOutage(() -> this.locks.keep(request)).thenApply((kept) -> {
			if (kept && TokenOwner.parse(request.owner()) == null) {
				this.minHolds.put(request.key(), request);
			}
			return kept;
		});
	}

	/**
	 * Free a lock if only the {@code minHold} of a finished call keeps it.
	 */
	void endMinHold(String key) {
		LeaseRequest kept = this.minHolds.remove(key);
		if (kept != null) {
			this.locks.release(kept);
		}
	}

	@Override
	public CompletionStage<Boolean> transfer(LeaseRequest request, String successor) {
		return unlessOutage(() -> this.locks.transfer(request, successor));
	}

	@Override
	public CompletionStage<LockState> inspect(String key) {
		return unlessOutage(() -> this.locks.inspect(key));
	}

	@Override
	public CompletionStage<LockPage> scan(@Nullable String cursor, int size) {
		return unlessOutage(() -> this.locks.scan(cursor, size));
	}

	@Override
	public CompletionStage<LockState> forceRelease(String key) {
		return unlessOutage(() -> this.locks.forceRelease(key));
	}

	@Override
	public JobRecordStore jobRecords() {
		return this;
	}

	@Override
	public CompletionStage<Snapshot> read(String key) {
		return unlessOutage(() -> this.locks.jobRecords().read(key))
			.thenApply((found) -> this.jobsOfThisTest.contains(key) ? found
					: new Snapshot(found.version(), "", found.holder(), found.time()));
	}

	@Override
	public CompletionStage<Boolean> write(String key, String owner, long version, String text, Duration ttl) {
		return unlessOutage(() -> {
			this.jobsOfThisTest.add(key);
			return this.locks.jobRecords().write(key, owner, version, text, ttl);
		});
	}

	/**
	 * Hide the runs of earlier tests, so that they do not make a job skip. Also forget
	 * the locks that those tests have kept, which the next test removes.
	 */
	void forgetJobs() {
		this.jobsOfThisTest.clear();
		this.minHolds.clear();
	}

	@Override
	public CompletionStage<StoreStatus> status() {
		return unlessOutage(this.locks::status);
	}

	@Override
	public String mode() {
		return this.locks.mode();
	}

	@Override
	public CompletionStage<Void> start(String instance, StoreListener listener) {
		this.listener = listener;
		return this.locks.start(instance, listener);
	}

	@Override
	public void stop() {
		this.locks.stop();
	}

	/**
	 * An instance that needs no messages, because it keeps asking for its locks.
	 */
	private static final class PollingInstance implements StoreListener {

		@Override
		public void hinted(String owner) {
		}

		@Override
		public void revoked(String owner) {
		}

		@Override
		public void checkAll() {
		}

	}

}
