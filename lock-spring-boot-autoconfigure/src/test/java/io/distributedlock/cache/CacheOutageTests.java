package io.distributedlock.cache;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

import io.distributedlock.LockLease;
import io.distributedlock.LockSpec;
import io.distributedlock.engine.LockSettings;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.memory.MemoryLockStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests how often a holder waits for a cache that is down. The writes never get a reply,
 * each wait times out at once, and the clock stands still.
 */
@Timeout(60)
class CacheOutageTests {

	private static final Duration TIMEOUT = Duration.ofNanos(1);

	private final Object redis = new Object();

	private final AtomicLong now = new AtomicLong(System.nanoTime() + TimeUnit.HOURS.toNanos(1));

	private final CacheWrites writes = new CacheWrites(TIMEOUT, this.now::get);

	private final LockTemplate locks = new LockTemplate(new MemoryLockStore(), LockSettings.defaults());

	CacheOutageTests() {
		this.locks.setPendingWrites(this.writes);
	}

	@AfterEach
	void stop() {
		this.locks.stop();
	}

	@Test
	void holderWaitsOnceForAllCachesOfARedisAndItsReleaseForTheRest() {
		LockLease lease = this.locks.acquire(LockSpec.of("prices"));
		assertThat(write(this.redis, "prices").isAwaited()).isTrue();
		List<Reply> later = List.of(write(this.redis, "prices"), write(this.redis, "pages"),
				this.locks.execute(LockSpec.of("prices"), (again) -> write(this.redis, "prices")));
		assertThat(later).noneMatch(Reply::isAwaited);
		lease.release();
		assertThat(later).allMatch(Reply::isAwaited);
	}

	@Test
	void writeThatFailsCountsLikeOneWithoutAReply() {
		try (LockLease lease = this.locks.acquire(LockSpec.of("prices"))) {
			this.writes.add(this.redis, "prices", CompletableFuture.failedFuture(new TimeoutException()));
			assertThat(write(this.redis, "prices").isAwaited()).isFalse();
		}
	}

	@Test
	void holderWaitsAgainOnceTheOverdueWriteIsConfirmed() {
		try (LockLease lease = this.locks.acquire(LockSpec.of("prices"))) {
			Reply overdue = write(this.redis, "prices");
			write(this.redis, "prices").complete(null);
			assertThat(write(this.redis, "prices").isAwaited()).as("after the reply of another node").isFalse();
			overdue.complete(null);
			assertThat(write(this.redis, "prices").isAwaited()).isTrue();
		}
	}

	@Test
	void holderWaitsAgainOnceAWriteSucceedsAfterTheOverdueOneHasFailed() {
		try (LockLease lease = this.locks.acquire(LockSpec.of("prices"))) {
			write(this.redis, "prices").completeExceptionally(new TimeoutException());
			write(this.redis, "prices").complete(null);
			assertThat(write(this.redis, "prices").isAwaited()).isTrue();
		}
	}

	@Test
	void failuresCountByTheTimeThatTheyHaveTaken() {
		CacheWrites patient = new CacheWrites(Duration.ofSeconds(5), this.now::get);
		List<Boolean> awaited = new ArrayList<>();
		try (LockLease lease = this.locks.acquire(LockSpec.of("prices"))) {
			for (int i = 0; i < 5; i++) {
				Reply reply = new Reply() {

					@Override
					public CompletableFuture<Void> copy() {
						CacheOutageTests.this.now.addAndGet(TimeUnit.SECONDS.toNanos(2));
						completeExceptionally(new TimeoutException());
						return super.copy();
					}

				};
				patient.add(this.redis, "prices", reply);
				awaited.add(reply.isAwaited());
			}
		}
		assertThat(awaited).containsExactly(true, true, true, false, false);
	}

	@Test
	void holderStillWaitsForAnotherRedis() {
		try (LockLease lease = this.locks.acquire(LockSpec.of("prices"))) {
			write(this.redis, "prices");
			assertThat(write(new Object(), "prices").isAwaited()).isTrue();
		}
	}

	@Test
	void otherHoldersWaitForTheirWritesAgain() {
		Supplier<Reply> holder = () -> this.locks.execute(LockSpec.of("pages"), (lease) -> {
			Reply reply = write(this.redis, "pages");
			assertThat(reply.isAwaited()).isTrue();
			return reply;
		});
		try (LockLease lease = this.locks.acquire(LockSpec.of("prices"))) {
			write(this.redis, "prices");
			CompletableFuture.supplyAsync(holder, (task) -> new Thread(task).start()).join();
		}
		holder.get();
	}

	@Test
	void holderThatKeepsItsLockWaitsAgainAfterAWhile() {
		try (LockLease lease = this.locks.acquire(LockSpec.of("leader"))) {
			write(this.redis, "prices");
			this.now.addAndGet(TIMEOUT.multipliedBy(13).toNanos());
			assertThat(write(this.redis, "prices").isAwaited()).isTrue();
		}
	}

	private Reply write(Object server, String cache) {
		Reply reply = new Reply();
		this.writes.add(server, cache, reply);
		return reply;
	}

	/**
	 * A reply that never comes. A wait for it begins with a copy, which gets the time
	 * limit.
	 */
	private static class Reply extends CompletableFuture<Void> {

		private volatile boolean awaited;

		@Override
		public CompletableFuture<Void> copy() {
			this.awaited = true;
			return super.copy();
		}

		boolean isAwaited() {
			return this.awaited;
		}

	}

}
