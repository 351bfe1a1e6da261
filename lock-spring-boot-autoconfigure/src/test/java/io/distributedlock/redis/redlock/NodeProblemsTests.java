package io.distributedlock.redis.redlock;

import java.nio.channels.ClosedChannelException;

import io.distributedlock.redis.internal.RedisErrors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for failures without a message, as that of a connection which a partition has
 * closed.
 */
@Tag("boot-neutral")
class NodeProblemsTests {

	@Test
	void failureOfARequestIsNamedByItsClass() {
		assertThat(RedisErrors.translate(new ClosedChannelException()))
			.hasMessageEndingWith(": ClosedChannelException");
		assertThat(RedisErrors.notConnected(new ClosedChannelException()))
			.hasMessageEndingWith(": ClosedChannelException");
	}

	@Test
	void failureToConnectIsNamedByItsClass() {
		assertThat(Node.describe(new ClosedChannelException())).isEqualTo("ClosedChannelException");
	}

}
