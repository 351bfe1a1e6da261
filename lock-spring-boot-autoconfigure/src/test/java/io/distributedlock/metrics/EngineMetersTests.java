package io.distributedlock.metrics;

import java.time.Duration;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreException;
import io.distributedlock.LockToken;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.LockMetricsAutoConfiguration;
import io.distributedlock.autoconfigure.LockRegistryAutoConfiguration;
import io.distributedlock.contract.FailingRequests;
import io.distributedlock.contract.FailingRequests.Fault;
import io.distributedlock.integration.DistributedLockRegistry;
import io.distributedlock.memory.MemoryLockStore;
import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.Patience;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link EngineMeters}.
 */
class EngineMetersTests {

	private static final Duration HOUR = Duration.ofHours(1);

	private static final LockSpec DOCUMENT = LockSpec.of("document", 1).withWaitTime(Duration.ZERO);

	private final MeterRegistry registry = new SimpleMeterRegistry();

	private final FailingRequests requests = new FailingRequests(new MemoryLockStore());

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class,
				LockMetricsAutoConfiguration.class, LockRegistryAutoConfiguration.class))
		.withBean(LockStore.class, this.requests::store)
		.withBean(MeterRegistry.class, () -> this.registry);

	@Test
	void locksThatAreMeantToLastHaveNoAge() {
		this.runner.withUserConfiguration(Election.class).run((context) -> {
			context.getBean(EngineMeters.class).bindTo(this.registry);
			Patience.await().until(context.getBean(LockRegistryLeaderInitiator.class).getContext()::isLeader);
			LockOperations locks = context.getBean(LockOperations.class);
			locks.acquire(LockSpec.of("life").withReleaseAtStop(true)).detach();
			try (LockLease _ = locks.acquire(LockSpec.of("order"))) {
				Patience.await().until(() -> oldest("order") > 0);
				assertThat(oldest("life")).isZero();
				assertThat(oldest("spring-integration")).isZero();
			}
		});
	}

	@Test
	@Tag("full")
	void outageLastsUntilTheStoreWorksAgain() {
		this.runner.run((context) -> {
			context.getBean(EngineMeters.class).bindTo(this.registry);
			LockOperations locks = context.getBean(LockOperations.class);
			assertThat(outage()).isZero();
			this.requests.follow((_) -> Fault.REQUEST_LOST);
			assertThatExceptionOfType(LockStoreException.class).isThrownBy(() -> locks.acquire(DOCUMENT));
			Patience.await().until(() -> outage() == 1);
			this.requests.follow((_) -> Fault.NONE);
			Patience.await().until(() -> outage() == 0);
		});
	}

	@Test
	@Tag("full")
	void failedCallsWithALockTokenAreCountedButBeginNoOutage() {
		this.runner.withPropertyValues("distributed-lock.response-timeout=100ms").run((context) -> {
			context.getBean(EngineMeters.class).bindTo(this.registry);
			LockOperations locks = context.getBean(LockOperations.class);
			LockToken token = locks.execute(DOCUMENT.withWaitTime(HOUR), (lease) -> lease.toLockToken(HOUR, "Ann"));
			this.requests.follow((request) -> request.method().equals("inspect") ? Fault.SILENT : Fault.NONE);
			for (int i = 0; i < 2; i++) {
				assertThatExceptionOfType(LockStoreException.class)
					.isThrownBy(() -> locks.extend(DOCUMENT, token, HOUR));
			}
			assertThat(context.getBean(LockStatistics.class).storeUnavailable()).isEqualTo(2);
			assertThat(outage()).isZero();
		});
	}

	private double outage() {
		return this.registry.get("distributed.lock.store.outage").gauge().value();
	}

	private double oldest(String name) {
		return this.registry.get("distributed.lock.active.oldest").tag("name", name).gauge().value();
	}

	static class Election {

		@Bean
		LockRegistryLeaderInitiator leader(DistributedLockRegistry registry) {
			return new LockRegistryLeaderInitiator(registry);
		}

	}

}
