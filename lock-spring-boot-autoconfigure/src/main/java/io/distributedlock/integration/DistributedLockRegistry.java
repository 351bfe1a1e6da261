package io.distributedlock.integration;

import java.time.Duration;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import org.jspecify.annotations.Nullable;

import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.ExpirableLockRegistry;
import org.springframework.integration.support.locks.RenewableLockRegistry;
import org.springframework.util.Assert;

/**
 * The locks of {@link LockOperations} for Spring Integration: for aggregators, the
 * {@code LockRequestHandlerAdvice}, or a {@code LockRegistryLeaderInitiator}.
 * <p>
 * The lock for the key {@code 42} of a registry for {@code LockSpec.of("order")} is that
 * of a method with {@code @DistributedLock(name = "order", key = "42")}. So registries
 * with different names have different locks. A thread that holds a lock may lock it
 * again, also by another registry with the same name.
 * <p>
 * Locks are renewed while they are held, without a task scheduler, unless the
 * specification says otherwise.
 *
 * @since 1.0
 */
public final class DistributedLockRegistry
		implements ExpirableLockRegistry<DistributedLock>, RenewableLockRegistry<DistributedLock> {

	private final LockOperations locks;

	private final LockSpec spec;

	/**
	 * The locks that were obtained lately, so that a caller gets the same object for the
	 * same key, as from other registries. One may be replaced at any time: all objects
	 * for a key do the same.
	 */
	private final @Nullable RegistryLock[] recent = new RegistryLock[256];

	/**
	 * Create a registry.
	 * @param locks where to acquire the locks
	 * @param spec the name and the settings of the locks, which must be exclusive
	 */
	public DistributedLockRegistry(LockOperations locks, LockSpec spec) {
		Assert.notNull(locks, "'locks' must not be null");
		Assert.notNull(spec, "'spec' must not be null");
		Assert.isTrue(spec.permits() == 1, "'spec' must be exclusive: Spring Integration expects one holder at a time");
		this.locks = locks;
		this.spec = spec;
	}

	/**
	 * Return the lock for a key.
	 * @param lockKey the key: a text, or an object whose {@code toString()} tells it from
	 * all others, in every instance of the application
	 * @return the lock
	 */
	@Override
	public DistributedLock obtain(Object lockKey) {
		return registryLock(lockKey);
	}

	private RegistryLock registryLock(Object lockKey) {
		Assert.notNull(lockKey, "'lockKey' must not be null");
		LockSpec wanted = this.spec.withKey(text(lockKey));
		int slot = wanted.key().hashCode() & (this.recent.length - 1);
		RegistryLock lock = this.recent[slot];
		if (lock == null || !lock.hasKey(wanted.key())) {
			lock = new RegistryLock(this.locks, wanted);
			this.recent[slot] = lock;
		}
		return lock;
	}

	private static String text(Object lockKey) {
		String text = lockKey.toString();
		if (text.equals(lockKey.getClass().getName() + '@' + Integer.toHexString(lockKey.hashCode()))) {
			throw new IllegalArgumentException(
					"'lockKey' must have a toString() that names what is to be locked, but %s has none"
						.formatted(lockKey.getClass().getName()));
		}
		return text;
	}

	/**
	 * Do nothing: the registry keeps no locks, however many keys there are.
	 * @param age has no effect
	 */
	@Override
	public void expireUnusedOlderThan(long age) {
	}

	/**
	 * Let the lock last at least for its time to live from now: that of the
	 * specification, or the default for all locks.
	 * @throws IllegalStateException if the current thread does not hold the lock
	 */
	@Override
	public void renewLock(Object lockKey) {
		Duration ttl = this.spec.ttl();
		renewLock(lockKey, (ttl != null) ? ttl : this.locks.defaultTtl());
	}

	/**
	 * Let the lock last at least for the given time from now.
	 * @throws IllegalStateException if the current thread does not hold the lock
	 */
	@Override
	public void renewLock(Object lockKey, Duration ttl) {
		registryLock(lockKey).renew(ttl);
	}

	@Override
	public String toString() {
		return "DistributedLockRegistry[%s]".formatted(this.spec.name());
	}

}
