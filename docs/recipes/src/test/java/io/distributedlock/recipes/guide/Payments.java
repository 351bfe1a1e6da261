package io.distributedlock.recipes.guide;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Component;

@Component
class Payments {

	private final StringRedisTemplate redis;

	Payments(StringRedisTemplate redis) {
		this.redis = redis;
	}

	boolean isPaid(String orderId) {
		return this.redis.hasKey("charges:" + orderId);
	}

	void charge(String orderId) {
		LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(3)); // a slow payment provider
		this.redis.opsForValue().increment("charges:" + orderId);
	}

}
