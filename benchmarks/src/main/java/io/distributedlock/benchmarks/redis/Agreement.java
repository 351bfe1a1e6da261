package io.distributedlock.benchmarks.redis;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

import io.lettuce.core.RedisException;

/**
 * Waits until servers have learned of each other.
 */
final class Agreement {

	private static final long TIMEOUT = Duration.ofSeconds(60).toNanos();

	private Agreement() {
	}

	/**
	 * Wait for a condition. Until then, the servers may refuse its commands.
	 */
	static void await(BooleanSupplier condition) throws InterruptedException {
		long start = System.nanoTime();
		RedisException refusal = null;
		while (System.nanoTime() - start < TIMEOUT) {
			try {
				if (condition.getAsBoolean()) {
					return;
				}
			}
			catch (RedisException ex) {
				refusal = ex;
			}
			TimeUnit.MILLISECONDS.sleep(50);
		}
		throw new IllegalStateException("The servers do not find each other", refusal);
	}

}
