package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

import io.distributedlock.internal.PrintableLog;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;

/**
 * Closes a connection that gives no reply to a command, so that Lettuce connects again.
 * The server may have vanished silently: its machine was switched off, or a load balancer
 * has forgotten the connection. TCP alone notices that after a quarter of an hour, and
 * until then every command would wait in vain.
 * <p>
 * An idle connection gets a {@code PING} now and then. So a load balancer does not forget
 * it, and a dead one is replaced before a lock needs it.
 */
// The futures of the channel need no listener, because a failed write closes the channel,
// and Lettuce then connects again
@SuppressWarnings("FutureReturnValueIgnored")
final class SilenceHandler extends ChannelDuplexHandler {

	/**
	 * How many of the first replies measure the round trip. The handshake sends one
	 * request at a time, and one of two replies may be late by chance.
	 */
	private static final int MEASURED_REPLIES = 2;

	/**
	 * Time between two pings. Load balancers and firewalls forget a connection after a
	 * minute or more.
	 */
	static final Duration IDLE = Duration.ofSeconds(10);

	/**
	 * If the timer is late by more than this time, the connection gets another chance.
	 * The whole JVM may have stood still, so the reply may have arrived without being
	 * read.
	 */
	private static final long STALL = Duration.ofMillis(100).toNanos();

	private static final PrintableLog logger = PrintableLog.of(SilenceHandler.class);

	private final Supplier<Object> ping;

	private final TimeLimits limits;

	private final LongSupplier nanoTime;

	private int replies;

	private boolean used;

	private boolean waiting;

	private long waitingSince;

	private long limit;

	private boolean watching;

	SilenceHandler(TimeLimits limits) {
		this(limits, System::nanoTime,
				() -> new AsyncCommand<>(new Command<>(CommandType.PING, new StatusOutput<>(StringCodec.UTF8))));
	}

	/**
	 * Create a handler.
	 * @param ping makes a message that the server replies to
	 */
	SilenceHandler(TimeLimits limits, LongSupplier nanoTime, Supplier<Object> ping) {
		this.limits = limits;
		this.limit = limits.firstReply().toNanos();
		this.nanoTime = nanoTime;
		this.ping = ping;
	}

	/**
	 * Add this handler where it sees only what Redis sends. A proxy that ends TLS sends
	 * records of its own, such as session tickets, even if its Redis hangs.
	 */
	void addTo(ChannelPipeline pipeline) {
		ChannelHandlerContext tls = pipeline.context(SslHandler.class);
		if (tls != null) {
			pipeline.addAfter(tls.name(), null, this);
		}
		else {
			pipeline.addFirst(this);
		}
	}

	@Override
	public void userEventTriggered(ChannelHandlerContext context, Object event) {
		if (event instanceof SslHandshakeCompletionEvent) {
			// Start the wait anew, because the first request leaves only after the TLS
			// handshake
			this.waitingSince = this.nanoTime.getAsLong();
		}
		context.fireUserEventTriggered(event);
	}

	@Override
	public void channelActive(ChannelHandlerContext context) {
		pingLater(context);
		context.fireChannelActive();
	}

	private void pingLater(ChannelHandlerContext context) {
		context.executor().schedule(() -> pingIfIdle(context), IDLE.toNanos(), TimeUnit.NANOSECONDS);
	}

	private void pingIfIdle(ChannelHandlerContext context) {
		if (context.channel().isActive()) {
			if (!this.used) {
				context.channel().writeAndFlush(this.ping.get());
			}
			this.used = false;
			pingLater(context);
		}
	}

	@Override
	public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
		this.used = true;
		if (!this.waiting) {
			this.waiting = true;
			this.waitingSince = this.nanoTime.getAsLong();
			// Keep at most one timer for a connection, not one for each command
			if (!this.watching) {
				this.watching = true;
				checkLater(context, this.limits.silence().toNanos());
			}
		}
		context.write(message, promise);
	}

	@Override
	public void channelRead(ChannelHandlerContext context, Object message) {
		if (this.replies < MEASURED_REPLIES) {
			this.replies++;
			long roundTrip = this.waiting ? this.nanoTime.getAsLong() - this.waitingSince : 0;
			this.limit = Math.min(this.limit, Math.max(this.limits.silence().toNanos(), 2 * roundTrip));
		}
		this.waiting = false;
		context.fireChannelRead(message);
	}

	private void checkLater(ChannelHandlerContext context, long delay) {
		long due = this.nanoTime.getAsLong() + delay;
		context.executor().schedule(() -> check(context, due), delay, TimeUnit.NANOSECONDS);
	}

	private void check(ChannelHandlerContext context, long due) {
		if (!this.waiting || !context.channel().isActive()) {
			this.watching = false;
			return;
		}
		long now = this.nanoTime.getAsLong();
		long silentFor = now - this.waitingSince;
		if (silentFor < this.limit) {
			checkLater(context, Math.min(this.limit - silentFor, this.limits.silence().toNanos()));
		}
		else if (now - due > STALL) {
			checkLater(context, STALL);
		}
		else {
			logger.debug("Redis at %s has not replied for %d ms, connecting again"
				.formatted(context.channel().remoteAddress(), TimeUnit.NANOSECONDS.toMillis(silentFor)));
			// Close the socket directly. The TLS handler would first wait for a full
			// socket to take its last record.
			context.pipeline().firstContext().close();
		}
	}

}
