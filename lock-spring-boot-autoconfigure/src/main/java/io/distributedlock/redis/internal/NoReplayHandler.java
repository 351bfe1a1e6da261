package io.distributedlock.redis.internal;

import java.util.Collection;

import io.lettuce.core.RedisException;
import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;

/**
 * Fails the commands that have no reply when their connection breaks. Lettuce 6.6 would
 * send them again after it has reconnected, and none of its options prevents that. Redis
 * may have executed them already: a repeated release would report a lost lock, and a
 * repeated forced release would take the lock from its next holder.
 */
final class NoReplayHandler extends ChannelInboundHandlerAdapter {

	private final CommandHandler commands;

	private NoReplayHandler(CommandHandler commands) {
		this.commands = commands;
	}

	/**
	 * Add a handler directly before the one that keeps Lettuce's commands. The handler of
	 * the handshake thus still comes first, and reports its more specific failure.
	 */
	static void addTo(ChannelPipeline pipeline) {
		ChannelHandlerContext lettuce = pipeline.context(CommandHandler.class);
		if (lettuce != null) {
			pipeline.addBefore(lettuce.name(), null, new NoReplayHandler((CommandHandler) lettuce.handler()));
		}
	}

	@Override
	public void channelInactive(ChannelHandlerContext context) {
		Collection<RedisCommand<?, ?, ?>> pending = this.commands.drainQueue();
		// Pass the event on before failing the commands, so that Lettuce knows of the
		// loss when a caller reacts to its failure
		context.fireChannelInactive();
		RedisException failure = new RedisException("Connection disconnected");
		pending.forEach((command) -> command.completeExceptionally(failure));
	}

}
