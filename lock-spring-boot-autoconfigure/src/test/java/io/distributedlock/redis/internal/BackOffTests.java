package io.distributedlock.redis.internal;

import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link BackOff}.
 */
class BackOffTests {

	private final AtomicLong now = new AtomicLong(Long.MAX_VALUE - 1000);

	private final BackOff backOff = new BackOff(BackOff.FIRST, BackOff.LIMIT, this.now::get);

	@Test
	void pauseDoublesAndThenStaysAtTheLimit() {
		for (long longest = BackOff.FIRST.toNanos(); longest < BackOff.LIMIT.toNanos(); longest *= 2) {
			assertThat(this.backOff.pause()).isBetween(longest / 2, longest);
		}
		this.backOff.pause();
		assertThat(LongStream.generate(this.backOff::pause).limit(100)).containsOnly(BackOff.LIMIT.toNanos());
	}

	@Test
	void noAttemptBeginsDuringAPause() {
		this.now.addAndGet(this.backOff.pause() - 1);
		assertThat(this.backOff.tryAttempt()).isFalse();
		this.now.incrementAndGet();
		assertThat(this.backOff.tryAttempt()).isTrue();
		assertThat(this.backOff.tryAttempt()).isFalse();
	}

	@Test
	void resetEndsThePauseAndForgetsTheFailures() {
		IntStream.range(0, 10).forEach((i) -> this.backOff.pause());
		this.backOff.reset();
		assertThat(this.backOff.isDue()).isTrue();
		assertThat(this.backOff.pause()).isLessThanOrEqualTo(BackOff.FIRST.toNanos());
	}

}
