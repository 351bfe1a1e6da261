package io.distributedlock.redis.internal;

import io.lettuce.core.protocol.CommandHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.util.ReferenceCountUtil;

/**
 * Closes a connection after a failure inside Lettuce, such as an
 * {@link OutOfMemoryError}. Lettuce matches replies to commands only by their order, and
 * keeps the connection although its queue has then lost or gained a command. Each later
 * reply would reach the wrong command, so that the reply to a release counts as a grant.
 * <p>
 * An error reply of Redis is no such failure, and closes nothing.
 */
// The futures of the channel need no listener: Lettuce listens to those of its writes,
// and a connection that stays open is closed again at its next reply
@SuppressWarnings("FutureReturnValueIgnored")
final class ReplyOrderGuard {

	private final ChannelHandlerContext lettuce;

	private boolean failed;

	private ReplyOrderGuard(ChannelHandlerContext lettuce) {
		this.lettuce = lettuce;
	}

	/**
	 * Add a handler on each side of the one that keeps Lettuce's commands. Call this
	 * method last, because a handler that is later put in between would get no replies.
	 */
	static void addTo(ChannelPipeline pipeline) {
		ChannelHandlerContext lettuce = pipeline.context(CommandHandler.class);
		if (lettuce != null) {
			ReplyOrderGuard guard = new ReplyOrderGuard(lettuce);
			pipeline.addBefore(lettuce.name(), null, guard.new Reads());
			pipeline.addAfter(lettuce.name(), null, guard.new Writes());
		}
	}

	/**
	 * Notices a failure while replies are read. Lettuce then fails its oldest command,
	 * whose reply is still to come.
	 */
	private final class Reads extends ChannelInboundHandlerAdapter {

		@Override
		public void channelRead(ChannelHandlerContext context, Object message) throws Exception {
			if (ReplyOrderGuard.this.failed) {
				// The first attempt to close may have failed for lack of memory, too
				ReferenceCountUtil.release(message);
				context.close();
				return;
			}
			// Call Lettuce's handler directly, or Netty would report its failure only to
			// that handler
			ChannelHandlerContext next = ReplyOrderGuard.this.lettuce;
			((CommandHandler) next.handler()).channelRead(next, message);
		}

		@Override
		public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
			ReplyOrderGuard.this.failed = true;
			context.fireExceptionCaught(cause);
			context.close();
		}

	}

	/**
	 * Notices an {@link Error} while a command is written. Lettuce may then await the
	 * reply to a command that it has not sent.
	 */
	private final class Writes extends ChannelOutboundHandlerAdapter {

		@Override
		public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
			context.write(message, promise);
			if (promise.cause() instanceof Error) {
				ReplyOrderGuard.this.failed = true;
				context.close();
			}
		}

	}

}
