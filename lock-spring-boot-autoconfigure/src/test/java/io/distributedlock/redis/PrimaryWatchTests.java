package io.distributedlock.redis;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

import io.lettuce.core.RedisClient;
import io.lettuce.core.resource.ClientResources;
import org.junit.jupiter.api.Test;

import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThat;

class PrimaryWatchTests {

	@Test
	void closingShutsDownTheResourcesForPollingButNotTheirSharedThreads() {
		RedisClient locks = RedisClient.create();
		try {
			PrimaryWatch watch = new PrimaryWatch(new StaticNodes(List.of()), locks);
			RedisClient polling = (RedisClient) Objects.requireNonNull(ReflectionTestUtils.getField(watch, "client"));
			ClientResources resources = polling.getResources();
			watch.close();
			// Without this flag, the finalizer of the resources logs a warning
			assertThat(resources).hasFieldOrPropertyWithValue("shutdownCalled", true);
			assertThat(resources.eventExecutorGroup().isShuttingDown()).isFalse();
		}
		finally {
			locks.shutdown(0, 5, TimeUnit.SECONDS);
		}
	}

}
