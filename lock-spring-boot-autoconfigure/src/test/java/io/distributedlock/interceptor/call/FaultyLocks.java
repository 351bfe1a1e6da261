package io.distributedlock.interceptor.call;

import java.lang.reflect.Proxy;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;

import org.springframework.aop.support.AopUtils;

/**
 * Locks that an application has wrapped, with wrapped leases. Chosen methods throw
 * instead of reaching the real locks.
 */
final class FaultyLocks implements LockOperations {

	final Set<String> failingMethods = ConcurrentHashMap.newKeySet();

	/**
	 * An error that Reactor throws on instead of signalling it.
	 */
	final Error failure = new NoClassDefFoundError("Audit");

	final AtomicBoolean refusesNextMark = new AtomicBoolean();

	volatile UnaryOperator<LockSpec> specs = UnaryOperator.identity();

	volatile UnaryOperator<CompletableFuture<LockLease>> acquisitions = UnaryOperator.identity();

	private final LockOperations locks;

	FaultyLocks(LockOperations locks) {
		this.locks = locks;
	}

	@Override
	public LockLease acquire(LockSpec spec) {
		return wrap(this.locks.acquire(this.specs.apply(spec)));
	}

	@Override
	public Optional<LockLease> tryAcquire(LockSpec spec) {
		return this.locks.tryAcquire(this.specs.apply(spec)).map(this::wrap);
	}

	@Override
	public CompletableFuture<LockLease> acquireAsync(LockSpec spec) {
		failIfChosen("acquireAsync " + spec.key());
		return this.acquisitions.apply(this.locks.acquireAsync(this.specs.apply(spec)).thenApply(this::wrap));
	}

	@Override
	public CompletableFuture<Optional<LockLease>> tryAcquireAsync(LockSpec spec) {
		if (spec.minHold() != null && this.refusesNextMark.getAndSet(false)) {
			return CompletableFuture.failedFuture(new LockStoreUnavailableException("down", null));
		}
		return this.locks.tryAcquireAsync(spec);
	}

	@Override
	public void ensureNoneLost() {
		this.locks.ensureNoneLost();
	}

	private LockLease wrap(LockLease lease) {
		return (LockLease) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] { LockLease.class },
				(proxy, method, arguments) -> {
					failIfChosen(method.getName());
					return AopUtils.invokeJoinpointUsingReflection(lease, method, arguments);
				});
	}

	private void failIfChosen(String method) {
		if (this.failingMethods.contains(method)) {
			throw this.failure;
		}
	}

}
