package io.distributedlock.recipes.migration;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.recipes.migration.OwnAspect.NewTransaction;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.jspecify.annotations.Nullable;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.util.Assert;

/**
 * An aspect like {@link OwnAspect}, whose locks are named after operations.
 */
@Aspect
@Order(Ordered.LOWEST_PRECEDENCE - 2)
class OldCouponLocks {

	private final AtomicInteger waiters = new AtomicInteger();

	private final RedissonClient redisson;

	private final NewTransaction transaction;

	OldCouponLocks(RedissonClient redisson, NewTransaction transaction) {
		this.redisson = redisson;
		this.transaction = transaction;
	}

	@Around("@annotation(old)")
	@Nullable Object lock(ProceedingJoinPoint call, OldLock old) throws Throwable {
		RLock lock = this.redisson.getLock(old.value() + ":" + call.getArgs()[0]);
		if (!lock.tryLock()) {
			waitFor(lock);
		}
		try {
			return this.transaction.proceed(call);
		}
		finally {
			lock.unlock();
		}
	}

	private void waitFor(RLock lock) throws InterruptedException {
		this.waiters.incrementAndGet();
		try {
			Assert.state(lock.tryLock(1, TimeUnit.MINUTES), "The old lock is busy");
		}
		finally {
			this.waiters.decrementAndGet();
		}
	}

	int waiters() {
		return this.waiters.get();
	}

	/**
	 * Locks the operation and the first argument, as in {@code use:42}.
	 */
	@Retention(RetentionPolicy.RUNTIME)
	@interface OldLock {

		String value();

	}

}
