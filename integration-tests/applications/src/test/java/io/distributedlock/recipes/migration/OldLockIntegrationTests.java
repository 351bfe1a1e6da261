package io.distributedlock.recipes.migration;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that the first deployment still excludes older instances, if the application's
 * annotation has a {@code leaseTime}, and is itself called {@code @DistributedLock}.
 */
@Tag("full")
@Tag("boot-neutral")
class OldLockIntegrationTests {

	@RegisterExtension
	static final SharedRedis redis = new SharedRedis();

	private static final long LEASE_MILLIS = 200;

	private static final LockSpec WALLET = LockSpec.of("wallet", 1);

	private static AnnotationConfigApplicationContext instance;

	private final LockOperations locks = instance.getBean(LockOperations.class);

	private final Debits debits = instance.getBean(Debits.class);

	private final AtomicInteger balance = new AtomicInteger(100);

	private final AtomicInteger confirmedDebits = new AtomicInteger();

	@BeforeAll
	static void start() {
		instance = redis.newInstance();
		instance.registerBean(LockAspect.class, redis.redisson());
		instance.register(Debits.class);
		instance.refresh();
	}

	@AfterAll
	static void stop() {
		instance.close();
	}

	@Test
	void noDebitIsLostAfterALongWaitWithoutTheLeaseTime() {
		Pages.migrationSays("**Except for throttles, remove the aspect's `leaseTime`**, "
				+ "or the old lock can expire while the call waits for the new one.");
		waitLongerThanTheLease(() -> this.debits.withBothLocks(1, this::debitBesideAnOlderInstance));
		assertThat(this.confirmedDebits).hasValue(1);
		assertThat(this.balance).hasValue(99);
	}

	@Test
	void debitIsLostAfterALongWaitWithTheLeaseTime() {
		waitLongerThanTheLease(() -> this.debits.withBothLocksAndALease(1, this::debitBesideAnOlderInstance));
		assertThat(this.confirmedDebits).hasValue(2);
		assertThat(this.balance).hasValue(99);
	}

	@Test
	void fullyQualifiedAnnotationBesideItsNamesakeTakesBothLocks() {
		Pages.migrationSays(
				"Add `@DistributedLock` beside your annotation, [fully qualified if yours has the same name]");
		Pages.tablesSay("keep its import in the first deployment, and give this library's its package, "
				+ "as in `@io.distributedlock.DistributedLock`. **Do not just change the import.**");
		this.debits.withBothLocks(1, () -> {
			assertThat(this.locks.inspect(WALLET).held()).isTrue();
			debitBesideAnOlderInstance();
		});
		assertThat(this.confirmedDebits).hasValue(1);
		assertThat(this.balance).hasValue(99);
	}

	@Test
	void debitIsLostIfOnlyTheImportIsChanged() {
		this.debits.withTheNewLock(1, this::debitBesideAnOlderInstance);
		assertThat(this.confirmedDebits).hasValue(2);
		assertThat(this.balance).hasValue(99);
	}

	/**
	 * Keep the call waiting for the new lock, as a killed instance would.
	 */
	private void waitLongerThanTheLease(Runnable call) {
		LockLease leftBehind = this.locks.acquire(WALLET);
		CompletableFuture<Void> waiting = CompletableFuture.runAsync(call, Thread::startVirtualThread);
		try (leftBehind) {
			await().atMost(Duration.ofMinutes(1))
				.during(Duration.ofMillis(2 * LEASE_MILLIS))
				.until(() -> !this.locks.inspect(WALLET).waiters().isEmpty());
		}
		waiting.join();
	}

	/**
	 * Debit the wallet, while an older instance tries the same between the read and the
	 * write.
	 */
	private void debitBesideAnOlderInstance() {
		int read = this.balance.get();
		CompletableFuture
			.runAsync(() -> this.debits.withTheOldLock(1, () -> store(this.balance.get() - 1)),
					Thread::startVirtualThread)
			.join();
		store(read - 1);
	}

	private void store(int balance) {
		this.balance.set(balance);
		this.confirmedDebits.incrementAndGet();
	}

	static class Debits {

		@DistributedLock(leaseTime = LEASE_MILLIS)
		void withTheOldLock(long id, Runnable debit) {
			debit.run();
		}

		@DistributedLock
		@io.distributedlock.DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		void withBothLocks(long id, Runnable debit) {
			debit.run();
		}

		@DistributedLock(leaseTime = LEASE_MILLIS)
		@io.distributedlock.DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		void withBothLocksAndALease(long id, Runnable debit) {
			debit.run();
		}

		@io.distributedlock.DistributedLock(name = "wallet", key = "#id", waitTime = "1m")
		void withTheNewLock(long id, Runnable debit) {
			debit.run();
		}

	}

	/**
	 * The application's own annotation.
	 */
	@Retention(RetentionPolicy.RUNTIME)
	@interface DistributedLock {

		/**
		 * The lease in milliseconds. With -1, Redisson renews the lock.
		 */
		long leaseTime() default -1;

	}

	/**
	 * The application's aspect, which skips a call that finds its lock busy.
	 */
	@Aspect
	@Order(Ordered.LOWEST_PRECEDENCE - 2)
	record LockAspect(RedissonClient redisson) {

		@Around("@annotation(annotation)")
		void lock(ProceedingJoinPoint call, DistributedLock annotation) throws Throwable {
			RLock lock = this.redisson.getLock("wallet:" + call.getArgs()[0]);
			if (lock.tryLock(0, annotation.leaseTime(), TimeUnit.MILLISECONDS)) {
				try {
					call.proceed();
				}
				finally {
					unlock(lock);
				}
			}
		}

		private static void unlock(RLock lock) {
			try {
				lock.unlock();
			}
			catch (IllegalMonitorStateException ex) {
				// The lease has ended
			}
		}

	}

}
