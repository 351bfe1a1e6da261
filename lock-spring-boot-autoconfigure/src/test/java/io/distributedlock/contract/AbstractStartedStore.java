package io.distributedlock.contract;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.store.AcquireReply.Busy;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockState;
import io.distributedlock.store.LockStore;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/**
 * A store that is started for each test, and a key that only this test uses.
 */
abstract class AbstractStartedStore extends AbstractContract {

	static final Duration LONG = Duration.ofSeconds(30);

	static final String INSTANCE = "test@host/1:random";

	private static final AtomicInteger keys = new AtomicInteger();

	RecordedGrants grants;

	LockStore store;

	String key;

	@BeforeEach
	void startStore() throws Exception {
		this.grants = new RecordedGrants((owner) -> this.store.acquire(new LeaseRequest(this.key, owner, LONG), true));
		this.store = createStoreWithLongTurns();
		await(this.store.start(INSTANCE, this.grants));
		// With a fixed width, a test that appends digits cannot get the key of a later
		// one
		this.key = "key-%06d".formatted(keys.incrementAndGet());
	}

	@AfterEach
	void stopStore() {
		this.store.stop();
	}

	/**
	 * Ask until the owner is queued, because a store may need some time before it can
	 * queue owners. Skips the test if the store has no queue.
	 */
	final Busy enqueue(String name) {
		needs(Feature.QUEUE);
		return Awaitility.await()
			.atMost(Duration.ofSeconds(10))
			.pollInterval(Duration.ofMillis(5))
			.until(() -> (Busy) await(this.store.acquire(queued(name), true)), Busy::queued);
	}

	final LeaseRequest queued(String name) {
		return new LeaseRequest(this.key, owner(name), LONG);
	}

	/**
	 * Return an owner ID that is unique to this test, as messages for other tests may
	 * still arrive.
	 */
	final String owner(String name) {
		return INSTANCE + "#" + this.key + "-" + name;
	}

	final LockState inspect() {
		return await(this.store.inspect(this.key));
	}

	static <T> T await(CompletionStage<T> stage) {
		try {
			return stage.toCompletableFuture().get(10, TimeUnit.SECONDS);
		}
		catch (InterruptedException | ExecutionException | TimeoutException ex) {
			throw new AssertionError(ex);
		}
	}

}
