package io.distributedlock.sample.order;

import java.time.Duration;
import java.util.Objects;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.sample.OutcomeUnknownException;
import io.distributedlock.sample.SlowMotion;

import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Service;

/**
 * Charges a customer for an order. Unlike {@link OrderService}, it does not check whether
 * the order is paid, so only {@code onceFor} stops a double click. Both methods return
 * how often the order has been charged. A real payment also needs an idempotency key,
 * which would hide the second charge that this class shows.
 */
@Service
class Checkout {

	private final StringRedisTemplate redis;

	private final SlowMotion slowMotion;

	Checkout(StringRedisTemplate redis, SlowMotion slowMotion) {
		this.redis = redis;
		this.slowMotion = slowMotion;
	}

	@DistributedLock(name = "checkout", key = "#orderId")
	long pay(String orderId) {
		return charge(orderId);
	}

	@DistributedLock(name = "checkout", key = "#orderId", onceFor = "10s")
	long payOnce(String orderId) {
		return charge(orderId);
	}

	private long charge(String orderId) {
		this.slowMotion.pause();
		// A charge cannot be undone, and onceFor protects only while the lock is held
		LockLease.current().ifPresent(LockLease::ensureHeld);
		String key = "charges:" + orderId;
		try {
			long charges = Objects.requireNonNull(this.redis.opsForValue().increment(key));
			// The page makes up a new order each time, so old counts must not pile up
			this.redis.expire(key, Duration.ofHours(1));
			return charges;
		}
		catch (DataAccessException ex) {
			throw new OutcomeUnknownException(ex);
		}
	}

}
