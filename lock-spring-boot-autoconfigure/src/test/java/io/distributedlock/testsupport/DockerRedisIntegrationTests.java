package io.distributedlock.testsupport;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DockerRedis}.
 */
@Tag("full")
@Testcontainers(disabledWithoutDocker = true)
@Tag("boot-neutral")
class DockerRedisIntegrationTests {

	@Container
	private static final DockerRedis redis = new DockerRedis();

	@Test
	void serverInAContainerReplies() {
		assertThat(redis.cli("PING")).isEqualTo("PONG");
	}

}
