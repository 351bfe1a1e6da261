package io.distributedlock.redis.internal;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

import io.distributedlock.testsupport.NeedsSpringBoot4;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.util.concurrent.MockTicker;
import io.netty.util.concurrent.Ticker;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;

@NeedsSpringBoot4("the test clock of Netty 4.2")
class SilenceHandlerTests {

	private static final long LIMIT = TimeLimits.DEFAULT.silence().toMillis();

	private final MockTicker ticker = Ticker.newMockTicker();

	private final EmbeddedChannel channel = EmbeddedChannel.builder()
		.ticker(this.ticker)
		.handlers(new SilenceHandler(TimeLimits.DEFAULT, this.ticker::nanoTime, () -> "ping"))
		.build();

	@BeforeEach
	void connect() {
		this.channel.writeInbound("first answer");
	}

	@Test
	void firstReplyHasMoreTime() {
		EmbeddedChannel late = EmbeddedChannel.builder()
			.ticker(this.ticker)
			.handlers(new SilenceHandler(TimeLimits.DEFAULT, this.ticker::nanoTime, () -> "ping"))
			.build();
		late.writeOutbound("question");
		for (long time = 0; time < TimeLimits.DEFAULT.firstReply().toMillis(); time += LIMIT / 4) {
			assertThat(late.isOpen()).isTrue();
			this.ticker.advance(LIMIT / 4, TimeUnit.MILLISECONDS);
			late.runScheduledPendingTasks();
		}
		assertThat(late.isOpen()).isFalse();
	}

	@ParameterizedTest
	@CsvSource({ "30, 0, 0, 1000", "10000, 0, 0, 5000", "2000, 1500, 1500, 3000", "2000, 3000, 0, 1000" })
	void limitFollowsTheResponseTimeoutAndTheRoundTrip(long responseTimeout, long first, long second, long limit) {
		TimeLimits limits = new TimeLimits(Duration.ofMillis(responseTimeout));
		this.channel.pipeline().removeFirst();
		this.channel.pipeline().addFirst(new SilenceHandler(limits, this.ticker::nanoTime, () -> "ping"));
		for (long roundTrip : new long[] { first, second }) {
			this.channel.writeOutbound("handshake");
			pass(roundTrip);
			this.channel.writeInbound("reply");
		}
		this.channel.writeOutbound("request");
		pass(limit - 1);
		assertThat(this.channel.isOpen()).isTrue();
		pass(1);
		assertThat(this.channel.isOpen()).isFalse();
	}

	@Test
	void channelWithoutAReplyIsClosed() {
		this.channel.writeOutbound("question");
		pass(LIMIT - 1);
		assertThat(this.channel.isOpen()).isTrue();
		pass(1);
		assertThat(this.channel.isOpen()).isFalse();
	}

	@Test
	void channelThatGoesSilentAfterManyRepliesIsClosed() {
		for (int i = 0; i < 100; i++) {
			this.channel.writeOutbound("question");
			pass(LIMIT - 1);
			this.channel.writeInbound("answer");
		}
		assertThat(this.channel.isOpen()).isTrue();
		this.channel.writeOutbound("question");
		pass(LIMIT - 1);
		this.channel.writeOutbound("question");
		pass(1);
		assertThat(this.channel.isOpen()).isFalse();
	}

	@Test
	void idleChannelIsPinged() {
		for (int i = 0; i < 3; i++) {
			pass(SilenceHandler.IDLE.toMillis());
			assertThat(this.channel.<String>readOutbound()).isEqualTo("ping");
			this.channel.writeInbound("pong");
		}
		this.channel.writeOutbound("question");
		this.channel.writeInbound("answer");
		assertThat(this.channel.<String>readOutbound()).isEqualTo("question");
		pass(SilenceHandler.IDLE.toMillis());
		assertThat(this.channel.<String>readOutbound()).isNull();
		assertThat(this.channel.isOpen()).isTrue();
	}

	@Test
	void idleChannelThatHasDiedIsClosed() {
		pass(SilenceHandler.IDLE.toMillis());
		pass(LIMIT);
		assertThat(this.channel.isOpen()).isFalse();
	}

	@Test
	void channelStaysOpenAfterAPauseOfThisJvm() {
		this.channel.writeOutbound("question");
		pass(100 * LIMIT);
		assertThat(this.channel.isOpen()).isTrue();
		this.channel.writeInbound("answer");
		pass(LIMIT);
		assertThat(this.channel.isOpen()).isTrue();
	}

	@Test
	void allMessagesShareOneTimer() {
		for (int i = 0; i < 100; i++) {
			this.channel.writeOutbound("question");
			this.channel.writeInbound("answer");
		}
		pass(LIMIT);
		assertThat(this.channel.runScheduledPendingTasks()).as("nanoseconds until the next ping")
			.isEqualTo(SilenceHandler.IDLE.minus(TimeLimits.DEFAULT.silence()).toNanos());
	}

	private void pass(long millis) {
		this.ticker.advance(millis, TimeUnit.MILLISECONDS);
		this.channel.runScheduledPendingTasks();
	}

}
