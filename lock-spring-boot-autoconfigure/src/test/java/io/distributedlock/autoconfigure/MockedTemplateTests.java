package io.distributedlock.autoconfigure;

import java.util.concurrent.CompletableFuture;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.actuate.endpoint.LocksEndpoint;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.redis.RedisLockTemplate;
import io.micrometer.core.instrument.MeterRegistry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.health.registry.HealthContributorRegistry;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.Mockito.mock;

/**
 * Tests that a test of an application with Actuator can put a mock in the place of a
 * template.
 */
@Tag("full")
@Tag("internals")
class MockedTemplateTests {

	private final ApplicationContextRunner application = new ApplicationContextRunner()
		.withUserConfiguration(MockedLockOperationsTests.Application.class)
		.withPropertyValues("management.endpoints.web.exposure.include=health,locks");

	@ParameterizedTest
	@ValueSource(classes = { LockTemplate.class, RedisLockTemplate.class })
	<T extends LockTemplate> void startsWithoutHealthAndMetersOfLocks(Class<T> type) {
		this.application.withInitializer((context) -> context.getBeanFactory().registerSingleton("locks", mock(type)))
			.run((context) -> {
				assertThat(context.getBean(HealthContributorRegistry.class)).extracting("name")
					.doesNotContain("distributedLock");
				assertThat(context.getBean(MeterRegistry.class).getMeters())
					.noneMatch((meter) -> meter.getId().getName().startsWith("distributed.lock."));
				assertThatExceptionOfType(LockStoreUnavailableException.class)
					.isThrownBy(() -> context.getBean(LocksEndpoint.class).locks(null, null, null, null, null))
					.withMessageContaining("a mock has replaced them");
			});
	}

	@Test
	void methodMayReturnAnIncompleteFuture() {
		this.application.withBean(LockTemplate.class, () -> mock(LockTemplate.class))
			.withBean(Orders.class)
			.run((context) -> assertThat(context.getBean(Orders.class).pay()).isNotDone());
	}

	static class Orders {

		@DistributedLock(name = "order")
		CompletableFuture<String> pay() {
			return new CompletableFuture<>();
		}

	}

}
