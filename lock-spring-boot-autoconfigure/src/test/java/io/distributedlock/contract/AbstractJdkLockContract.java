package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;

import io.distributedlock.LockAlreadyHeldException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLostException;
import io.distributedlock.LockMode;
import io.distributedlock.engine.LockTemplate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Contract for {@link io.distributedlock.LockOperations#asLock}. The locks do what the
 * JDK documents for a {@link Lock}, and what its {@code ReentrantLock} does.
 */
abstract class AbstractJdkLockContract extends AbstractTwoInstances {

	@Test
	void lockExcludesOtherThreadsAndInstancesUntilItIsUnlocked() throws Exception {
		Lock lock = this.here.asLock(this.spec);
		lock.lock();
		boolean lockedByOther = inOtherThread(lock::tryLock);
		assertThat(lockedByOther).isFalse();
		assertThat(this.there.asLock(this.spec).tryLock()).isFalse();
		assertThat(this.there.tryAcquire(this.spec)).isEmpty();
		lock.unlock();
		Lock there = this.there.asLock(this.spec);
		assertThat(there.tryLock()).isTrue();
		there.unlock();
	}

	@Test
	void lockIsReentrantAndHeldUntilTheLastUnlock() {
		Lock lock = this.here.asLock(this.spec);
		lock.lock();
		assertThat(lock.tryLock()).isTrue();
		LockLease lease = this.here.acquire(this.spec);
		lease.close();
		lock.unlock();
		assertThat(this.there.tryAcquire(this.spec)).isEmpty();
		lock.unlock();
		this.there.acquire(this.spec).close();
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lock::unlock);
	}

	@Test
	void writerIsNotLockedByItsOwnReader() {
		Lock reader = this.here.asLock(this.spec.withMode(LockMode.SHARED));
		Lock writer = this.here.asLock(this.spec);
		reader.lock();
		assertThat(writer.tryLock()).isFalse();
		assertThatExceptionOfType(LockAlreadyHeldException.class).isThrownBy(writer::lock);
		reader.unlock();
		assertThat(writer.tryLock()).isTrue();
		writer.unlock();
	}

	@Test
	void readerIsNotUnlockedByAWriter() {
		Lock reader = this.here.asLock(this.spec.withMode(LockMode.SHARED));
		Lock writer = this.here.asLock(this.spec);
		writer.lock();
		reader.lock();
		writer.unlock();
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(writer::unlock);
		reader.unlock();
		assertThat(reader).isNotEqualTo(writer);
	}

	@Test
	void tryLockFailsInsideOfALockThatIsNotReentrant() {
		Lock lock = this.here.asLock(this.spec.withReentrant(false));
		lock.lock();
		assertThatExceptionOfType(LockAlreadyHeldException.class).isThrownBy(lock::tryLock);
		lock.unlock();
	}

	@Test
	void locksWithTheSameKeyAreEqual() {
		Lock lock = this.here.asLock(this.spec);
		lock.lock();
		Lock same = this.here.asLock(this.spec.withTtl(Duration.ofSeconds(20)));
		assertThat(same).isEqualTo(lock).hasSameHashCodeAs(lock).hasToString("Lock[%s]".formatted(this.key));
		same.unlock();
		this.there.acquire(this.spec).close();
		assertThat(this.there.asLock(this.spec)).isNotEqualTo(lock);
		assertThat(this.here.asLock(this.spec.withKey("other"))).isNotEqualTo(lock);
	}

	@Test
	void onlyTheThreadThatLockedCanUnlock() throws Exception {
		Lock lock = this.here.asLock(this.spec);
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lock::unlock)
			.withMessageContaining("'" + this.key + "'");
		LockLease lease = this.here.acquire(this.spec);
		assertThatExceptionOfType(IllegalMonitorStateException.class).as("locked in another way")
			.isThrownBy(lock::unlock);
		assertThat(lease.isHeld()).isTrue();
		lease.close();
		lock.lock();
		inOtherThread(() -> assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lock::unlock));
		assertThat(this.there.tryAcquire(this.spec)).isEmpty();
		lock.unlock();
	}

	@Test
	void lastUnlockFailsIfTheLockWasLost() {
		Lock lock = this.here.asLock(this.spec);
		lock.lock();
		lock.lock();
		lose(this.here, this.key);
		this.there.acquire(this.spec).close();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(lock::tryLock);
		lock.unlock();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(lock::unlock)
			.withMessageContaining("'" + this.key + "'");
		assertThat(lock.tryLock()).isTrue();
		lock.unlock();
	}

	/**
	 * Take a lock away from an instance, and wait until the instance has noticed. Without
	 * messages, it notices at once only if it forces the release itself.
	 */
	final void lose(LockTemplate holder, String key) {
		(has(Feature.QUEUE) ? this.there : holder).forceRelease(key).toCompletableFuture().join();
		Awaitility.await()
			.pollInterval(Duration.ofMillis(1))
			.until(() -> holder.activity(100).holds().stream().noneMatch((hold) -> hold.key().equals(key)));
	}

	@Test
	@Tag("full")
	void tryLockWaitsOnlyForTheGivenTime() throws Exception {
		Lock lock = this.here.asLock(this.spec.withWaitTime(Duration.ofSeconds(30)));
		LockLease held = this.there.acquire(this.spec);
		long start = System.nanoTime();
		assertThat(lock.tryLock()).isFalse();
		assertThat(lock.tryLock(0, TimeUnit.SECONDS)).isFalse();
		assertThat(lock.tryLock(-1, TimeUnit.DAYS)).isFalse();
		assertThat(lock.tryLock(100, TimeUnit.MILLISECONDS)).isFalse();
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isBetween(Duration.ofMillis(100),
				Duration.ofSeconds(10));
		Future<Boolean> waiter = this.threads.submit(() -> {
			boolean locked = lock.tryLock(Long.MAX_VALUE, TimeUnit.DAYS);
			lock.unlock();
			return locked;
		});
		awaitWaiting(1);
		held.close();
		assertThat(waiter.get(5, TimeUnit.SECONDS)).isTrue();
	}

	@Test
	void interruptedThreadDoesNotLockInterruptibly() {
		Lock lock = this.here.asLock(this.spec);
		Thread.currentThread().interrupt();
		assertThatExceptionOfType(InterruptedException.class).isThrownBy(lock::lockInterruptibly);
		assertThat(Thread.currentThread().isInterrupted()).isFalse();
		Thread.currentThread().interrupt();
		assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> lock.tryLock(1, TimeUnit.SECONDS));
		assertThat(Thread.currentThread().isInterrupted()).isFalse();
		this.there.acquire(this.spec).close();
	}

	@Test
	void interruptEndsAnInterruptibleWait() throws Exception {
		Lock lock = this.here.asLock(this.spec);
		LockLease held = this.there.acquire(this.spec);
		for (Interruptible wait : List.<Interruptible>of(Lock::lockInterruptibly,
				(each) -> each.tryLock(30, TimeUnit.SECONDS))) {
			Thread[] thread = new Thread[1];
			Future<Boolean> waiter = this.threads.submit(() -> {
				thread[0] = Thread.currentThread();
				assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> wait.on(lock));
				return Thread.currentThread().isInterrupted();
			});
			awaitWaiting(1);
			thread[0].interrupt();
			assertThat(waiter.get(5, TimeUnit.SECONDS)).as("interrupted").isFalse();
		}
		held.close();
		// The store may still keep the lock for the last waiter, which has gone
		this.there.acquire(this.spec.withWaitTime(Duration.ofSeconds(5))).close();
	}

	@Test
	void interruptDoesNotEndAnUninterruptibleWait() throws Exception {
		Lock lock = this.here.asLock(this.spec);
		Thread.currentThread().interrupt();
		assertThat(lock.tryLock()).isTrue();
		assertThat(Thread.interrupted()).isTrue();
		Thread[] thread = new Thread[1];
		Future<Boolean> waiter = this.threads.submit(() -> {
			thread[0] = Thread.currentThread();
			lock.lock();
			lock.unlock();
			return Thread.currentThread().isInterrupted();
		});
		Awaitility.await().until(() -> this.here.activity(0).waiting() == 1);
		thread[0].interrupt();
		lock.unlock();
		assertThat(waiter.get(5, TimeUnit.SECONDS)).as("interrupted").isTrue();
	}

	@Test
	void conditionsAreRefused() {
		assertThatExceptionOfType(UnsupportedOperationException.class)
			.isThrownBy(() -> this.here.asLock(this.spec).newCondition())
			.withMessageContaining("no conditions");
	}

	@Test
	void noUpdateIsLostUnderLocksOfTwoInstances() throws Exception {
		int[] count = new int[1];
		List<Future<?>> workers = new ArrayList<>();
		for (LockTemplate instance : List.of(this.here, this.there, this.here, this.there)) {
			workers.add(this.threads.submit(() -> {
				Lock lock = instance.asLock(this.spec);
				for (int i = 0; i < 100; i++) {
					lock.lock();
					try {
						count[0]++;
					}
					finally {
						lock.unlock();
					}
				}
			}));
		}
		for (Future<?> worker : workers) {
			worker.get(30, TimeUnit.SECONDS);
		}
		assertThat(count[0]).isEqualTo(400);
	}

	@FunctionalInterface
	private interface Interruptible {

		void on(Lock lock) throws InterruptedException;

	}

}
