package io.distributedlock.contract;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockPage;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import io.distributedlock.store.RenewReply;
import io.distributedlock.store.StoreListener;
import io.distributedlock.store.StoreStatus;
import org.jspecify.annotations.Nullable;

/**
 * Counts the calls of a store.
 */
public final class CountingStore implements LockStore {

	private final LockStore delegate;

	private final AtomicLong acquisitions = new AtomicLong();

	private final AtomicLong replies = new AtomicLong();

	private final AtomicLong renewals = new AtomicLong();

	private final AtomicLong longestRenewal = new AtomicLong();

	private final AtomicLong others = new AtomicLong();

	private final AtomicLong queued = new AtomicLong();

	private volatile @Nullable StoreListener listener;

	public CountingStore(LockStore delegate) {
		this.delegate = delegate;
	}

	public long acquisitions() {
		return this.acquisitions.get();
	}

	public long renewals() {
		return this.renewals.get();
	}

	/**
	 * Return the longest time to live that a renewal has asked for. Even a lease without
	 * renewal can get a shorter one: as a check, or after a slow grant.
	 */
	public Duration longestRenewal() {
		return Duration.ofNanos(this.longestRenewal.get());
	}

	public long commands() {
		return this.acquisitions.get() + this.renewals.get() + this.others.get();
	}

	/**
	 * Return how many acquisitions got a reply.
	 */
	public long replies() {
		return this.replies.get();
	}

	/**
	 * Return how many replies said that the owner will be told of its turn.
	 */
	public long queued() {
		return this.queued.get();
	}

	/**
	 * Make all waiters ask the store, as if grants had been missed.
	 */
	public void checkAll() {
		StoreListener started = this.listener;
		if (started != null) {
			started.checkAll();
		}
	}

	@Override
	public CompletionStage<AcquireReply> acquire(LeaseRequest request, boolean enqueue) {
		this.acquisitions.incrementAndGet();
		return this.delegate.acquire(request, enqueue).whenComplete((reply, failure) -> {
			this.replies.incrementAndGet();
			if (reply instanceof AcquireReply.Busy busy && busy.queued()) {
				this.queued.incrementAndGet();
			}
		});
	}

	@Override
	public CompletionStage<List<AcquireReply>> recheck(List<LeaseRequest> requests) {
		this.acquisitions.incrementAndGet();
		return this.delegate.recheck(requests);
	}

	@Override
	public CompletionStage<List<RenewReply>> renew(List<LeaseRequest> requests) {
		this.renewals.incrementAndGet();
		requests.forEach((request) -> this.longestRenewal.accumulateAndGet(request.ttl().toNanos(), Math::max));
		return this.delegate.renew(requests);
	}

	@Override
	public CompletionStage<Boolean> release(LeaseRequest request) {
		this.others.incrementAndGet();
		return this.delegate.release(request);
	}

	@Override
	public CompletionStage<Boolean> keep(LeaseRequest request) {
		this.others.incrementAndGet();
		return this.delegate.keep(request);
	}

	@Override
	public CompletionStage<LockState> inspect(String key) {
		this.others.incrementAndGet();
		return this.delegate.inspect(key);
	}

	@Override
	public CompletionStage<LockPage> scan(@Nullable String cursor, int size) {
		this.others.incrementAndGet();
		return this.delegate.scan(cursor, size);
	}

	@Override
	public CompletionStage<LockState> forceRelease(String key) {
		this.others.incrementAndGet();
		return this.delegate.forceRelease(key);
	}

	@Override
	public CompletionStage<Boolean> revoke(LeaseRequest lease) {
		this.others.incrementAndGet();
		return this.delegate.revoke(lease);
	}

	@Override
	public CompletionStage<StoreStatus> status() {
		return this.delegate.status();
	}

	@Override
	public void listen() {
		this.delegate.listen();
	}

	@Override
	public void verifyListening() {
		this.delegate.verifyListening();
	}

	@Override
	public String mode() {
		return this.delegate.mode();
	}

	@Override
	public CompletionStage<Void> start(String instance, StoreListener listener) {
		this.listener = listener;
		return this.delegate.start(instance, listener);
	}

	@Override
	public void stop() {
		this.delegate.stop();
	}

}
