package io.distributedlock.interceptor.call;

import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.OnContention;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.scheduler.Schedulers;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a locked {@link Flux} that emits while it is subscribed to, and is cancelled
 * meanwhile.
 */
@Timeout(60)
class CancelledFluxTests {

	private final TwoInstances instances = new TwoInstances();

	private final Inbox inbox = this.instances.proxy(new Inbox(), () -> this.instances.here);

	private final Queue<Integer> queue = new ConcurrentLinkedQueue<>(IntStream.range(0, 100).boxed().toList());

	private final Flux<Integer> messages = Flux.range(0, 100).map((each) -> this.queue.remove());

	@AfterEach
	void stop() {
		this.instances.stop();
	}

	@Test
	void elementsThatNobodyWantsStayInTheirSource() {
		assertThat(this.inbox.read(this.messages).next().block()).isZero();
		awaitFree();
		assertThat(this.queue).hasSize(99);
	}

	@Test
	void elementsOfAFallbackStayInTheirSource() {
		try (LockLease busy = this.instances.holdThere("inbox")) {
			// The source ends on another thread than the test
			CompletableFuture<Boolean> ended = new CompletableFuture<>();
			Flux<Integer> source = this.messages.doFinally((signal) -> ended.complete(true));
			assertThat(this.inbox.readOnce(source).next().block()).isZero();
			assertThat(ended).succeedsWithin(Duration.ofSeconds(30));
		}
		assertThat(this.queue).hasSize(99);
	}

	@Test
	void lockOutlastsTheWorkOnTheCurrentElement() {
		CompletableFuture<Boolean> working = new CompletableFuture<>();
		CompletableFuture<Boolean> mayEnd = new CompletableFuture<>();
		Disposable subscription = this.inbox.read(this.messages.doOnNext((message) -> {
			working.complete(true);
			mayEnd.join();
		})).subscribeOn(Schedulers.fromExecutor((task) -> new Thread(task).start())).subscribe();
		try {
			working.join();
			subscription.dispose();
			this.instances.assertHeld("inbox");
		}
		finally {
			mayEnd.complete(true);
		}
		awaitFree();
		assertThat(this.queue).hasSize(99);
	}

	private void awaitFree() {
		Patience.await().until(() -> this.instances.isFree("inbox"));
	}

	static class Inbox {

		@DistributedLock(key = "'inbox'", ttl = "5m")
		Flux<Integer> read(Flux<Integer> messages) {
			return messages;
		}

		@DistributedLock(key = "'inbox'", onceFor = "1h", waitTime = "0", onContention = OnContention.FALLBACK,
				fallback = "readUnlocked")
		Flux<Integer> readOnce(Flux<Integer> messages) {
			return Flux.empty();
		}

		Flux<Integer> readUnlocked(Flux<Integer> messages) {
			return messages;
		}

	}

}
