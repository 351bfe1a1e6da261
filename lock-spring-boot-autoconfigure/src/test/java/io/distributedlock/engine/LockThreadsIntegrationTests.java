package io.distributedlock.engine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockThreads;
import io.distributedlock.ReleaseOutcome;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.ClientResourcesBuilderCustomizer;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests for blocking calls on {@link LockThreads}.
 */
@RedisServerTest
@Timeout(60)
class LockThreadsIntegrationTests {

	private static final String REASON = "the locks need it";

	@SharedRedis
	private RedisServerProcess redis;

	@Test
	void threadsOfLettuceAreRefusedUnlessTheyBelongToAnotherClient() {
		runner().run((context) -> {
			LockOperations locks = context.getBean(LockOperations.class);
			CompletableFuture<Executor> io = context.getBean(Channels.class).eventLoop;
			for (Executor thread : List.of(io.get(), context.getBean(ClientResources.class).eventExecutorGroup())) {
				LockLease held = locks.acquireAsync(LockSpec.of("held")).get();
				CompletableFuture.runAsync(() -> {
					assertThat(catchThrowable(() -> locks.acquire(LockSpec.of("free"))))
						.isInstanceOf(IllegalStateException.class)
						.hasMessageContainingAll("'free'", "lettuce-", REASON);
					assertThat(catchThrowable(() -> held.extend(Duration.ofMinutes(1)))).hasMessageContaining(REASON);
					assertThat(catchThrowable(() -> locks.acquireAsync(LockSpec.of("held")).join()))
						.hasMessageContaining(REASON);
					assertThat(held.release()).isEqualTo(ReleaseOutcome.UNCONFIRMED);
				}, thread).get();
			}
			ClientResources other = ClientResources.create();
			try {
				other.eventExecutorGroup().submit(() -> locks.acquire(LockSpec.of("held")).close()).get();
			}
			finally {
				other.shutdown().get();
			}
		});
	}

	@Test
	@Tag("full")
	void listenerOnTheTimerIsRefused() {
		CompletableFuture<Void> lost = new CompletableFuture<>();
		runner().withBean(LockListener.class, () -> new LockListener() {
			@Override
			public void lost(LockHold hold, String reason, Duration held) {
				lost.complete(null);
			}
		}).run((context) -> {
			LockOperations locks = context.getBean(LockOperations.class);
			CompletableFuture<LockLease> inListener = lost.thenApply((none) -> locks.acquire(LockSpec.of("free")));
			locks.acquireAsync(LockSpec.of("short").withTtl(Duration.ofSeconds(2)).withRenew(false)).get();
			assertThat(catchThrowable(inListener::get)).hasMessageContainingAll("distributed-lock-timer", REASON);
		});
	}

	private ApplicationContextRunner runner() {
		return new ApplicationContextRunner()
			.withConfiguration(
					AutoConfigurations.of(DataRedisAutoConfiguration.class, DistributedLockAutoConfiguration.class))
			.withBean(Channels.class)
			.withPropertyValues("spring.data.redis.host=" + this.redis.host(),
					"spring.data.redis.port=" + this.redis.port(), "distributed-lock.wait-time=20s");
	}

	static class Channels implements ClientResourcesBuilderCustomizer, NettyCustomizer {

		private final CompletableFuture<Executor> eventLoop = new CompletableFuture<>();

		@Override
		public void customize(ClientResources.Builder builder) {
			builder.nettyCustomizer(this);
		}

		@Override
		public void afterChannelInitialized(Channel channel) {
			this.eventLoop.complete(channel.eventLoop());
		}

	}

}
