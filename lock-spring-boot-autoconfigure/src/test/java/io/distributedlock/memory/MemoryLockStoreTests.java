package io.distributedlock.memory;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.store.AcquireReply;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

class MemoryLockStoreTests {

	private final AtomicLong now = new AtomicLong();

	private final MemoryLockStore store = new MemoryLockStore(this.now::get);

	@Test
	void storeRemembersOnlyALimitedNumberOfUnusedLocks() {
		for (int i = 0; i < 10_000; i++) {
			LeaseRequest request = new LeaseRequest("k" + i, "instance#" + i, Duration.ofSeconds(10));
			this.store.acquire(request, true);
			this.store.release(request);
			this.store.inspect("looked at " + i);
		}
		assertThat(this.store).extracting("parts")
			.asInstanceOf(InstanceOfAssertFactories.LIST)
			.flatExtracting((part) -> ((Map<?, ?>) part).keySet())
			.hasSizeLessThanOrEqualTo(1024);
	}

	@Test
	void sharedLockIsNotForgottenWhenOneOfItsLeasesHasEnded() {
		outliveOneOfTwoReaders();
		for (int i = 0; i < 2000; i++) {
			this.store.inspect("looked at " + i);
		}
		assertThat(ask("writer", 30)).isInstanceOf(AcquireReply.Busy.class);
	}

	@Test
	void sharedLockIsListedWhenOneOfItsLeasesHasEnded() {
		outliveOneOfTwoReaders();
		assertThat(this.store.scan(null, 10).toCompletableFuture().join().locks()).extracting(LockState::key)
			.containsExactly("k");
	}

	private void outliveOneOfTwoReaders() {
		ask("long~", 30);
		ask("short~", 1);
		this.now.addAndGet(Duration.ofSeconds(2).toNanos());
	}

	private AcquireReply ask(String name, int seconds) {
		LeaseRequest request = new LeaseRequest("k", "shop@host/1:random#" + name, Duration.ofSeconds(seconds));
		return this.store.acquire(request, false).toCompletableFuture().join();
	}

}
