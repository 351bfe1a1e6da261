package io.distributedlock.redis.redlock;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.PatientListener;
import io.distributedlock.testsupport.RedisServerProcess;
import io.lettuce.core.RedisClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.test.util.ReflectionTestUtils;

import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.then;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.timeout;

/**
 * Tests that a quorum keeps watching its nodes after an {@link Error}.
 */
@Timeout(90)
@Tag("full")
@Tag("boot-neutral")
class QuorumErrorsIntegrationTests {

	private final RedisServerProcess server = RedisServerProcess.start();

	private final AtomicBoolean failing = new AtomicBoolean();

	private final AtomicInteger readings = new AtomicInteger();

	private final Quorum quorum = new Quorum(List.of(NodeSettings.of(this.server.uri())), RedlockServers.patient(),
			this::readClock, NodeScripts.TURN, "test", new PatientListener());

	@AfterEach
	void stop() {
		this.quorum.stop();
		this.server.close();
	}

	@Test
	void heartbeatGoesOn() {
		this.quorum.start().toCompletableFuture().join();
		this.failing.set(true);
		Patience.await().untilFalse(this.failing);
		this.readings.set(0);
		Patience.await().until(() -> this.readings.get() > 0);
	}

	@Test
	void nodeReconnects() {
		this.quorum.start().toCompletableFuture().join();
		Object node = ((List<?>) ReflectionTestUtils.getField(this.quorum, "nodes")).get(0);
		RedisClient client = spy((RedisClient) ReflectionTestUtils.getField(node, "client"));
		willThrow(new InternalError("planned")).willCallRealMethod().given(client).connectAsync(any(), any());
		ReflectionTestUtils.setField(node, "client", client);
		this.server.cli("CLIENT", "KILL", "TYPE", "normal");
		then(client).should(timeout(30_000).atLeast(2)).connectAsync(any(), any());
		Patience.await().until(() -> this.quorum.connected().size() == 1);
	}

	private long readClock() {
		if (Thread.currentThread().getName().equals("distributed-lock-redlock")) {
			if (this.failing.getAndSet(false)) {
				throw new InternalError("planned");
			}
			this.readings.incrementAndGet();
		}
		return WallClock.system().micros();
	}

}
