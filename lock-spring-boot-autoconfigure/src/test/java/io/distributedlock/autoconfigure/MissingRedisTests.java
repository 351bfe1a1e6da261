package io.distributedlock.autoconfigure;

import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockStoreUnavailableException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the advice for an application, or its test, that runs without its Redis.
 */
@Tag("full")
class MissingRedisTests {

	@Test
	void errorNamesTheRefusedConnectionAndTheTestLocks() {
		new ApplicationContextRunner()
			.withConfiguration(
					AutoConfigurations.of(DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class))
			.withPropertyValues("spring.data.redis.host=127.0.0.1", "spring.data.redis.port=1",
					"distributed-lock.wait-time=0", "distributed-lock.release-timeout=10ms",
					"distributed-lock.response-timeout=20s")
			.run((context) -> assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> context.getBean(LockOperations.class).acquire(LockSpec.of("order")))
				.withMessageContainingAll("Connection refused", "127.0.0.1:1", "@AutoConfigureTestLocks")
				.withMessageNotContaining("response-timeout"));
	}

}
