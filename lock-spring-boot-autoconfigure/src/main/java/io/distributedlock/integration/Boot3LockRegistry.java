package io.distributedlock.integration;

import java.util.concurrent.locks.Lock;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;

import org.springframework.integration.support.locks.ExpirableLockRegistry;
import org.springframework.integration.support.locks.RenewableLockRegistry;

/**
 * The {@link DistributedLockRegistry} for Spring Boot 3.5, with the same locks. That
 * class cannot be loaded there, as it returns a type of Spring Integration 7.
 *
 * @since 0.1.0
 */
@SuppressWarnings({ "rawtypes", "unchecked" }) // not generic in Spring Integration 6
public final class Boot3LockRegistry extends AbstractLockRegistry
		implements ExpirableLockRegistry, RenewableLockRegistry {

	/**
	 * Create a registry.
	 * @param locks where to acquire the locks
	 * @param spec the name and the settings of the locks, which must be exclusive
	 */
	public Boot3LockRegistry(LockOperations locks, LockSpec spec) {
		super(locks, spec, false);
	}

	private Boot3LockRegistry(Boot3LockRegistry original, boolean releaseAtUnlock) {
		super(original, releaseAtUnlock);
	}

	/**
	 * Return a registry with the same locks that releases them at {@code unlock()}, as
	 * {@code RedisLockRegistry} does, instead of keeping them until the transaction has
	 * completed. Transactions may then use the groups of an aggregator in any order, but
	 * the next holder may not yet see what the last one wrote in its transaction.
	 * @return the new registry; this one is unchanged
	 * @since 0.1.0
	 */
	public Boot3LockRegistry withReleaseAtUnlock() {
		return new Boot3LockRegistry(this, true);
	}

	@Override
	public Lock obtain(Object lockKey) {
		return lockFor(lockKey);
	}

	@Override
	RegistryLock createLock(LockOperations locks, LockSpec spec, boolean releaseAtUnlock) {
		return new RegistryLock(locks, spec, releaseAtUnlock);
	}

}
