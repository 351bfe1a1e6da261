package io.distributedlock.interceptor.call;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.test.TestLocksAutoConfiguration;
import io.distributedlock.testsupport.Patience;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.StepVerifier;
import reactor.test.scheduler.VirtualTimeScheduler;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for publishers whose store replies at once, as it does in the tests of an
 * application.
 */
@Timeout(60)
@Tag("internals")
class CompletedStepsTests {

	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext(Orders.class,
			TestLocksAutoConfiguration.class, DistributedLockAutoConfiguration.class);

	@AfterEach
	void stop() {
		VirtualTimeScheduler.reset();
		this.context.close();
	}

	@ParameterizedTest
	@EnumSource
	void callRunsInVirtualTimeOnTheThreadOfItsTest(Form form) {
		Flux<Object> work = Flux
			.defer(() -> Flux.<Object>just(Thread.currentThread()).delayElements(Duration.ofHours(1)));
		StepVerifier.withVirtualTime(() -> call(form, work).concatWith(Mono.fromSupplier(Thread::currentThread)))
			.thenAwait(Duration.ofHours(1))
			.expectNext(Thread.currentThread(), Thread.currentThread())
			.expectComplete()
			.verify(Duration.ofSeconds(20));
	}

	@ParameterizedTest
	@EnumSource
	void bodyLeavesItsSubscriberInRealTime(Form form) {
		Flux<Object> work = Flux.defer(() -> Flux.just(Thread.currentThread()));
		assertThat(call(form, work).blockLast()).isNotSameAs(Thread.currentThread());
	}

	@ParameterizedTest
	@EnumSource
	void callerDoesNotContinueOnTheEventLoopOfTheBody(Form form) {
		Flux<Object> work = Flux.error(new IllegalStateException()).subscribeOn(Schedulers.parallel());
		Flux<Object> nonBlocking = call(form, work)
			.onErrorResume((ex) -> Mono.just(Schedulers.isInNonBlockingThread()));
		assertThat(nonBlocking.repeat(99).collectList().block()).hasSize(100).containsOnly(false);
	}

	@ParameterizedTest
	@EnumSource
	void earlyCancellationStopsTheSource(Form form) {
		VirtualTimeScheduler.getOrSet();
		AtomicInteger taken = new AtomicInteger();
		call(form, Flux.range(0, 100).map((each) -> taken.incrementAndGet())).next().block();
		assertThat(taken).hasValue(1);
		awaitFree(form);
	}

	@ParameterizedTest
	@EnumSource
	void cancellationAfterAFatalErrorReleasesTheLock(Form form) {
		VirtualTimeScheduler.getOrSet();
		CompletableFuture<Boolean> entered = new CompletableFuture<>();
		Flux<Object> work = Flux.just(1).map((each) -> {
			entered.complete(true);
			throw new NoClassDefFoundError("Tax");
		});
		Disposable subscription = call(form, work)
			.subscribeOn(Schedulers.fromExecutor((task) -> new Thread(task).start()))
			.subscribe();
		entered.join();
		subscription.dispose();
		awaitFree(form);
	}

	private Flux<Object> call(Form form, Flux<Object> work) {
		Orders orders = this.context.getBean(Orders.class);
		return (form == Form.ONCE) ? orders.once(work) : orders.job(work);
	}

	private void awaitFree(Form form) {
		LockOperations locks = this.context.getBean(LockOperations.class);
		Patience.await().until(() -> !locks.inspect(LockSpec.of(form.name(), 1)).held());
	}

	enum Form {

		ONCE, JOB

	}

	static class Orders {

		@DistributedLock(name = "ONCE", key = "1", onceFor = "1m", waitTime = "0", maxHold = "10m")
		Flux<Object> once(Flux<Object> work) {
			return work;
		}

		@ScheduledLock(name = "JOB", key = "1")
		Flux<Object> job(Flux<Object> work) {
			return work;
		}

	}

}
