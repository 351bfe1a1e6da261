package io.distributedlock.interceptor.call;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.Publisher;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Tests for bodies with an error that Reactor throws instead of signalling it.
 */
@Timeout(60)
@Tag("internals")
class FatalErrorsTests {

	private final TwoInstances instances = new TwoInstances();

	private final Orders orders = this.instances.proxy(new Orders());

	private final CompletableFuture<String> entered = new CompletableFuture<>();

	private final CompletableFuture<String> mayGoOn = new CompletableFuture<>();

	@AfterEach
	void stop() {
		this.mayGoOn.complete("now");
		this.instances.stop();
	}

	@ParameterizedTest
	@ValueSource(strings = { "mono", "deferred", "flux", "once", "nested" })
	void cancellationReleasesTheLock(String kind) {
		this.mayGoOn.complete("now");
		Mono<String> body = Mono.just("order").map((order) -> fail());
		Publisher<String> call = switch (kind) {
			case "mono" -> this.orders.mono(body);
			case "deferred" -> this.orders.mono(Mono.defer(() -> Mono.just(fail())));
			case "flux" -> this.orders.flux(Flux.from(body));
			case "once" -> this.orders.once(body);
			default -> this.orders.mono(this.orders.mono(body));
		};
		subscribeUntilEntered(call).dispose();
		awaitFree();
	}

	@Test
	void cancelledBodyKeepsItsLockUntilItHasThrown() {
		subscribeUntilEntered(this.orders.mono(Mono.just("order").map((order) -> fail()))).dispose();
		this.instances.assertHeld("order");
		this.mayGoOn.complete("now");
		awaitFree();
	}

	private Disposable subscribeUntilEntered(Publisher<String> call) {
		Disposable subscription = Flux.from(call).subscribeOn(Schedulers.boundedElastic()).subscribe();
		this.entered.join();
		return subscription;
	}

	private String fail() {
		this.entered.complete("now");
		this.mayGoOn.join();
		throw new NoClassDefFoundError("Tax");
	}

	private void awaitFree() {
		Patience.await().atMost(Duration.ofSeconds(10)).until(() -> this.instances.isFree("order"));
	}

	static class Orders {

		@DistributedLock(key = "'order'", ttl = "5m")
		Mono<String> mono(Mono<String> work) {
			return work;
		}

		@DistributedLock(key = "'order'", ttl = "5m")
		Flux<String> flux(Flux<String> work) {
			return work;
		}

		@DistributedLock(key = "'order'", ttl = "5m", onceFor = "1h")
		Mono<String> once(Mono<String> work) {
			return work;
		}

	}

}
