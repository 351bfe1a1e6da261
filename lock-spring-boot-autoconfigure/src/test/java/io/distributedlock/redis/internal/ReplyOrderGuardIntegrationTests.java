package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

import io.distributedlock.testsupport.Patience;
import io.distributedlock.testsupport.RedisServerProcess;
import io.distributedlock.testsupport.RedisServerTest;
import io.distributedlock.testsupport.SharedRedis;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.DecodeBufferPolicy;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelPromise;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.GenericFutureListener;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link ReplyOrderGuard}. Hooks of Lettuce and Netty throw the error of a full
 * heap, at places where Lettuce would keep the connection.
 */
@RedisServerTest
@Timeout(120)
@Tag("internals")
class ReplyOrderGuardIntegrationTests {

	private static final Duration PATIENCE = Duration.ofSeconds(30);

	private final AtomicBoolean heapIsFull = new AtomicBoolean();

	private final AtomicInteger readsOfTheApplication = new AtomicInteger();

	private final List<Channel> channels = new CopyOnWriteArrayList<>();

	private final ClientResources application = ClientResources.builder().nettyCustomizer(new Customizer()).build();

	private final ClientResources resources = LockClientResources.create(Optional.of(this.application),
			new TimeLimits(Duration.ofMinutes(2)), false);

	@SharedRedis
	private RedisServerProcess redis;

	private RedisClient client;

	private StatefulRedisConnection<String, String> connection;

	@BeforeEach
	void connect() {
		this.client = RedisClient.create(this.resources, RedisURI.create(this.redis.host(), this.redis.port()));
		this.client.setOptions(ClientOptions.builder().decodeBufferPolicy(new FailingPolicy()).build());
		this.connection = this.client.connect();
		// The handshake completes its future before its last reply is fully decoded, and
		// must not get the error
		this.connection.sync().ping();
		this.channels.get(0).eventLoop().submit(() -> null).syncUninterruptibly();
	}

	@AfterEach
	void shutDown() {
		Connections.shutDown(this.client);
		this.resources.shutdown(0, 0, TimeUnit.SECONDS);
		this.application.shutdown(0, 0, TimeUnit.SECONDS);
	}

	@Test
	void errorWhileRepliesAreReadGivesNoCommandTheReplyOfAnother() {
		this.heapIsFull.set(true);
		// In one packet, so that the other commands are waiting when the first has its
		// reply
		this.connection.setAutoFlushCommands(false);
		this.connection.async().echo("first");
		this.connection.async().echo("second");
		CompletionStage<String> third = this.connection.async().echo("third");
		this.connection.flushCommands();
		this.connection.setAutoFlushCommands(true);
		Patience.await().until(() -> !this.heapIsFull.get());
		// Lettuce reads on only when more arrives
		this.connection.async().echo("fourth");
		assertThat(third.exceptionally((failure) -> "failed")).succeedsWithin(PATIENCE).isEqualTo("failed");
		assertConnectionIsReplaced();
	}

	@Test
	void errorWhileACommandIsWrittenGivesItNoReplyOfAnother() {
		Channel channel = this.channels.get(0);
		AsyncCommand<String, String, String> unsent = new AsyncCommand<>(
				new Command<>(CommandType.PING, new StatusOutput<>(StringCodec.UTF8)));
		channel.writeAndFlush(unsent, new FailingPromise(channel)).awaitUninterruptibly();
		this.connection.async().echo("next");
		assertThat(unsent.exceptionally((failure) -> "failed")).succeedsWithin(PATIENCE).isEqualTo("failed");
		assertConnectionIsReplaced();
	}

	@Test
	void errorRepliesKeepTheConnection() {
		assertThatExceptionOfType(RedisCommandExecutionException.class)
			.isThrownBy(() -> this.connection.sync().select(-1));
		assertThat(this.connection.sync().echo("next")).isEqualTo("next");
		assertThat(this.channels).hasSize(1);
	}

	@Test
	void handlerOfTheApplicationSeesTheReplies() {
		int before = this.readsOfTheApplication.get();
		this.connection.sync().ping();
		assertThat(this.readsOfTheApplication).hasValueGreaterThan(before);
	}

	private void assertConnectionIsReplaced() {
		Patience.await().until(() -> this.channels.size() > 1 && this.connection.isOpen());
		assertThat(this.connection.sync().echo("later")).isEqualTo("later");
	}

	/**
	 * Puts a handler of the application directly before that of Lettuce.
	 */
	private final class Customizer implements NettyCustomizer {

		@Override
		public void afterChannelInitialized(Channel channel) {
			ReplyOrderGuardIntegrationTests.this.channels.add(channel);
			String lettuce = channel.pipeline().context(CommandHandler.class).name();
			channel.pipeline().addBefore(lettuce, null, new ChannelInboundHandlerAdapter() {

				@Override
				public void channelRead(ChannelHandlerContext context, Object message) {
					ReplyOrderGuardIntegrationTests.this.readsOfTheApplication.incrementAndGet();
					context.fireChannelRead(message);
				}

			});
		}

	}

	private final class FailingPolicy implements DecodeBufferPolicy {

		@Override
		public void afterPartialDecode(ByteBuf buffer) {
		}

		@Override
		public void afterCommandDecoded(ByteBuf buffer) {
			if (ReplyOrderGuardIntegrationTests.this.heapIsFull.getAndSet(false)) {
				throw new OutOfMemoryError("Java heap space");
			}
		}

		@Override
		public void afterDecoding(ByteBuf buffer) {
			buffer.discardSomeReadBytes();
		}

	}

	/**
	 * Fails when Lettuce has queued a command, but not yet written it.
	 */
	private static final class FailingPromise extends DefaultChannelPromise {

		FailingPromise(Channel channel) {
			super(channel);
		}

		@Override
		public ChannelPromise addListener(GenericFutureListener<? extends Future<? super Void>> listener) {
			throw new OutOfMemoryError("Java heap space");
		}

	}

}
