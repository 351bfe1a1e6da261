package io.distributedlock.contract;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.interceptor.LockAdvisor;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * What {@code onceFor} and the throttle do on every store.
 */
public abstract class AbstractOnceContract extends AbstractTwoInstances {

	private static final Duration LONG = Duration.ofSeconds(9);

	private final AtomicInteger runs = new AtomicInteger();

	private final Runnable count = this.runs::incrementAndGet;

	private Orders first;

	private Orders second;

	@BeforeEach
	void createProxies() {
		this.runs.set(0);
		this.first = proxy(this.here);
		this.second = proxy(this.there);
	}

	private static Orders proxy(LockOperations locks) {
		LockAdvisor advisor = new LockAdvisor(() -> locks);
		advisor.setBeanFactory(new DefaultListableBeanFactory());
		ProxyFactory factory = new ProxyFactory(new Orders());
		factory.addAdvisor(advisor);
		return (Orders) factory.getProxy();
	}

	@Test
	void successRefusesTheSameMethodOnAllInstancesButLeavesTheLockFree() {
		this.first.pay(this.key, this.count);
		for (Orders orders : List.of(this.first, this.second)) {
			assertThatExceptionOfType(DuplicateCallException.class).isThrownBy(() -> orders.pay(this.key, this.count))
				.satisfies((ex) -> assertThat(ex.getKey()).isEqualTo("order::" + this.key))
				// Longer than the ttl
				.satisfies((ex) -> assertThat(ex.getRemaining()).isBetween(Duration.ofSeconds(3), LONG));
		}
		assertThat(this.runs).hasValue(1);
		// The mark does not keep the lock itself busy
		this.there.acquire(LockSpec.of("order", this.key).withWaitTime(Duration.ZERO)).release();
		this.second.refund(this.key, this.count);
		this.second.pay(this.key + "-other", this.count);
		assertThat(this.runs).hasValue(3);
	}

	@Test
	void failureLetsTheNextCallRun() {
		assertThatIllegalStateException().isThrownBy(() -> this.first.pay(this.key, () -> {
			throw new IllegalStateException("declined");
		}));
		this.second.pay(this.key, this.count);
		assertThat(this.runs).hasValue(1);
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void waitingDuplicatesFollowTheFirstOutcome(boolean succeeds) throws Exception {
		CompletableFuture<String> outcome = new CompletableFuture<>();
		Future<?> original = this.threads.submit(() -> this.first.pay(this.key, () -> {
			this.runs.incrementAndGet();
			outcome.join();
		}));
		soon().until(() -> this.runs.get() == 1);
		List<Future<Boolean>> duplicates = new ArrayList<>();
		for (Orders orders : List.of(this.first, this.second, this.first, this.second)) {
			duplicates.add(this.threads.submit(() -> ran(() -> orders.pay(this.key, this.count))));
		}
		soon().until(() -> this.here.activity(0).waiting() + this.there.activity(0).waiting() == 4);
		if (succeeds) {
			outcome.complete("paid");
			original.get();
		}
		else {
			outcome.cancel(false);
		}
		int repeated = 0;
		for (Future<Boolean> duplicate : duplicates) {
			repeated += duplicate.get(30, TimeUnit.SECONDS) ? 1 : 0;
		}
		assertThat(repeated).isEqualTo(succeeds ? 0 : 1);
		assertThat(this.runs).hasValue(1 + repeated);
	}

	@Test
	@Tag("full")
	void refusalsDoNotProlongTheTime() {
		long start = System.nanoTime();
		this.first.remind(this.key);
		soon().until(() -> ran(() -> this.second.remind(this.key)));
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(280));
	}

	@Test
	void forcedReleaseOfTheMarkEndsTheTime() {
		this.first.pay(this.key, this.count);
		this.there.forceRelease("once.io.distributedlock.contract.AbstractOnceContract-Orders.pay::order::" + this.key)
			.toCompletableFuture()
			.join();
		this.first.pay(this.key, this.count);
		assertThat(this.runs).hasValue(2);
	}

	@Test
	void throttleLetsOneCallerPassAndLeavesNothingOnTheThread() {
		assertThat(this.here.throttle(this.spec, LONG)).isTrue();
		assertThat(LockLease.current()).isEmpty();
		assertThat(this.here.activity(1).holds()).isEmpty();
		assertThat(this.here.throttle(this.spec, LONG)).isFalse();
		assertThat(this.there.throttleAsync(this.spec.withWaitTime(Duration.ofDays(1)), LONG).join()).isFalse();
	}

	@Test
	@Tag("full")
	void throttleOpensAfterItsPeriodDespiteRefusals() {
		Duration period = Duration.ofMillis(300);
		long start = System.nanoTime();
		assertThat(this.here.throttle(this.spec, period)).isTrue();
		soon().until(() -> this.there.throttle(this.spec, period));
		assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(280));
		this.here.ensureNoneLost();
	}

	@Test
	void throttleLetsAsManyPassAsItHasPermits() {
		int permits = limitsPermits() ? 3 : 1;
		LockSpec limited = this.spec.withPermits(permits);
		assertThat(List.of(this.here, this.here, this.there, this.here, this.there))
			.filteredOn((locks) -> locks.throttle(limited, LONG))
			.hasSize(permits);
	}

	protected boolean limitsPermits() {
		return true;
	}

	private static boolean ran(Runnable call) {
		try {
			call.run();
			return true;
		}
		catch (DuplicateCallException ex) {
			return false;
		}
	}

	public static class Orders {

		@DistributedLock(name = "order", key = "#id", ttl = "3s", waitTime = "10m", onceFor = "9s")
		public void pay(String id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "order", key = "#id", ttl = "3s", onceFor = "9s")
		public void refund(String id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "order", key = "#id", ttl = "3s", onceFor = "300ms")
		public void remind(String id) {
		}

	}

}
