package io.distributedlock.integration;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;

import io.distributedlock.InternalApi;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import org.jspecify.annotations.Nullable;

import org.springframework.util.Assert;

/**
 * What the registries for Spring Integration 6 and 7 have in common. This class uses no
 * type of Spring Integration, so it loads with both versions.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public abstract class AbstractLockRegistry {

	private final LockOperations locks;

	private final LockSpec spec;

	/**
	 * The locks that were obtained lately, so that a caller gets the same object for the
	 * same key, as from other registries. One may be replaced at any time: all objects
	 * for a key do the same.
	 */
	private final AtomicReferenceArray<@Nullable RegistryLock> recent = new AtomicReferenceArray<>(256);

	private final boolean releaseAtUnlock;

	AbstractLockRegistry(LockOperations locks, LockSpec spec, boolean releaseAtUnlock) {
		Assert.notNull(locks, "'locks' must not be null");
		Assert.notNull(spec, "'spec' must not be null");
		Assert.isTrue(spec.permits() == 1, "'spec' must be exclusive: Spring Integration expects one holder at a time");
		this.locks = locks;
		this.spec = spec;
		this.releaseAtUnlock = releaseAtUnlock;
	}

	AbstractLockRegistry(AbstractLockRegistry original, boolean releaseAtUnlock) {
		this(original.locks, original.spec, releaseAtUnlock);
	}

	abstract RegistryLock createLock(LockOperations locks, LockSpec spec, boolean releaseAtUnlock);

	final RegistryLock lockFor(Object lockKey) {
		Assert.notNull(lockKey, "'lockKey' must not be null");
		LockSpec wanted = this.spec.withKey(text(lockKey));
		int slot = wanted.key().hashCode() & (this.recent.length() - 1);
		RegistryLock lock = this.recent.get(slot);
		if (lock == null || !lock.hasKey(wanted.key())) {
			lock = createLock(this.locks, wanted, this.releaseAtUnlock);
			this.recent.set(slot, lock);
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
	public void expireUnusedOlderThan(long age) {
	}

	/**
	 * Let the lock last at least for its time to live from now: that of the
	 * specification, or the default for all locks.
	 * @param lockKey the key of the lock
	 * @throws IllegalStateException if the current thread does not hold the lock
	 */
	public void renewLock(Object lockKey) {
		renewLock(lockKey, Objects.requireNonNullElseGet(this.spec.ttl(), this.locks::defaultTtl));
	}

	/**
	 * Let the lock last at least for the given time from now.
	 * @param lockKey the key of the lock
	 * @param ttl the time
	 * @throws IllegalStateException if the current thread does not hold the lock
	 */
	public void renewLock(Object lockKey, Duration ttl) {
		lockFor(lockKey).renew(ttl);
	}

	@Override
	public String toString() {
		return "DistributedLockRegistry[%s]".formatted(this.spec.name());
	}

}
