package io.distributedlock.interceptor.call;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.DistributedLock;
import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.ScheduledLock;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.Patience;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.EnableAspectJAutoProxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for an aspect around {@link LockOperations} that adds a tenant to each key.
 */
class ChangedKeysTests {

	@AutoClose
	private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

	private final AtomicInteger runs = new AtomicInteger();

	private Orders orders;

	@BeforeEach
	void start() {
		TestPropertyValues.of("distributed-lock.store=memory", "distributed-lock.ttl=5m").applyTo(this.context);
		this.context.register(TenantAspect.class, Orders.class, DistributedLockAutoConfiguration.class);
		this.context.refresh();
		this.orders = this.context.getBean(Orders.class);
	}

	@Test
	void plainMethodRunsUnderTheChangedKey() {
		this.orders.plain("7", () -> assertThat(isHeld("7@acme")).isTrue());
	}

	@Test
	void methodWithOnceForFailsWithTheCause() {
		assertThatIllegalStateException().isThrownBy(() -> this.orders.once("7", this.runs::incrementAndGet))
			.withMessageContainingAll("Orders.once did not run", "has changed the key 'order::7'");
		assertNothingRanOrStays();
	}

	@Test
	void futureWithOnceForFailsWithTheCause() {
		assertThatIllegalStateException().isThrownBy(() -> this.orders.onceLater("7", this.runs::incrementAndGet))
			.withMessageContaining("has changed the key 'order::7'");
		assertNothingRanOrStays();
	}

	@Test
	void jobFailsWithTheCause() {
		assertThatIllegalStateException().isThrownBy(() -> this.orders.job("7", this.runs::incrementAndGet))
			.withMessageContainingAll("Job 'order::7' did not run", "has changed its key");
		assertNothingRanOrStays();
	}

	@Test
	void keysThatTheAspectLeavesUnchangedWork() {
		this.orders.once("7@acme", this.runs::incrementAndGet);
		assertThatExceptionOfType(DuplicateCallException.class)
			.isThrownBy(() -> this.orders.once("7@acme", this.runs::incrementAndGet));
		this.orders.job("7@acme", this.runs::incrementAndGet);
		assertThat(this.runs).hasValue(2);
	}

	private void assertNothingRanOrStays() {
		assertThat(this.runs).hasValue(0);
		Patience.await().until(() -> !isHeld("7@acme"));
	}

	private boolean isHeld(String key) {
		return this.context.getBean(LockOperations.class).inspect(LockSpec.of("order", key)).held();
	}

	@Aspect
	@EnableAspectJAutoProxy(proxyTargetClass = true)
	static class TenantAspect {

		@Around("execution(* io.distributedlock.LockOperations.*(..)) && args(spec, ..)")
		Object addTenant(ProceedingJoinPoint call, LockSpec spec) throws Throwable {
			Object[] arguments = call.getArgs();
			String[] parts = spec.key().split("::", 2);
			arguments[0] = spec.key().endsWith("@acme") ? spec : spec.withKey(parts[1] + "@acme");
			return call.proceed(arguments);
		}

	}

	static class Orders {

		@DistributedLock(name = "order", key = "#id")
		void plain(String id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "1h")
		void once(String id, Runnable work) {
			work.run();
		}

		@DistributedLock(name = "order", key = "#id", onceFor = "1h")
		CompletableFuture<Void> onceLater(String id, Runnable work) {
			return CompletableFuture.runAsync(work, Runnable::run);
		}

		@ScheduledLock(name = "order", key = "#id")
		void job(String id, Runnable work) {
			work.run();
		}

	}

}
