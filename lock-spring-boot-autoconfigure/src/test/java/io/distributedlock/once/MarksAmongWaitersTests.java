package io.distributedlock.once;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests {@code onceFor} in an instance that has reached its limit of waiters.
 */
@Tag("full")
@Tag("boot-neutral")
class MarksAmongWaitersTests {

	@Test
	void successIsStoredAlthoughOtherCallersAreTurnedAway() {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory", "distributed-lock.response-timeout=20s")
			.withBean(Payments.class)
			.run((context) -> {
				LockOperations locks = context.getBean(LockOperations.class);
				Payments payments = context.getBean(Payments.class);
				List<CompletableFuture<LockLease>> calls = new ArrayList<>();
				payments.pay(7, () -> {
					for (int i = 0; i < 200_004; i++) {
						calls.add(locks.acquireAsync(LockSpec.of("hot", i % 4).withWaitTime(Duration.ofHours(1))));
					}
					assertThat(locks.tryAcquire(LockSpec.of("free"))).as("a lock that nobody holds").isEmpty();
				});
				// Each cancellation records its stack, which is short on another thread
				CompletableFuture.runAsync(() -> calls.forEach((call) -> call.cancel(false))).join();
				calls.subList(0, 4).forEach((holder) -> holder.join().close());
				assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> payments.pay(7, calls::clear));
			});
	}

	static class Payments {

		@DistributedLock(name = "order", key = "#id", onceFor = "1h", ttl = "5m")
		void pay(long id, Runnable meanwhile) {
			meanwhile.run();
		}

	}

}
