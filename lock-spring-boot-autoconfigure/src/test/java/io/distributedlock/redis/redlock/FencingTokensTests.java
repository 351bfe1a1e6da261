package io.distributedlock.redis.redlock;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.store.LockStore;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link FencingTokens}.
 */
class FencingTokensTests {

	private static final long NOW = 1_700_000_000_000_000L;

	private static final long HOUR = TimeUnit.HOURS.toMicros(1);

	private static final long SECOND = TimeUnit.SECONDS.toMicros(1);

	private final AtomicLong leap = new AtomicLong();

	private final WallClock wallClock = () -> WallClock.system().micros() + this.leap.get();

	private final FencingTokens tokens = new FencingTokens(this.wallClock, 3);

	@Test
	void tokensBeginWithTheTime() {
		assertThat(this.tokens.propose("k", NOW, 0)).isBetween(NOW - LockStore.TOKENS_PER_GRANT + 1, NOW);
	}

	@Test
	void tokensOfGrantsNeverOverlapEvenIfTheClockStandsStill() {
		long first = this.tokens.propose("k", NOW, 0);
		assertThat(first % LockStore.TOKENS_PER_GRANT).isZero();
		assertThat(this.tokens.propose("k", NOW, 0)).isEqualTo(first + LockStore.TOKENS_PER_GRANT);
	}

	@Test
	void tokensAreHigherThanThoseThatNodesHaveVotedFor() {
		assertThat(this.tokens.propose("k", NOW, NOW + HOUR)).isGreaterThan(NOW + HOUR)
			.isLessThanOrEqualTo(NOW + HOUR + LockStore.TOKENS_PER_GRANT);
	}

	@Test
	void tokensReturnToTheTimeAfterAClockWasAhead() {
		this.tokens.propose("k", NOW + HOUR, 0);
		this.tokens.propose("k", NOW, NOW + 2 * HOUR);
		assertThat(this.tokens.propose("k", NOW, 0)).isLessThanOrEqualTo(NOW);
	}

	@Test
	void timeIsTheMedianOfTheNodes() {
		assertThat(this.tokens.now()).isNull();
		long monotonic = TimeUnit.NANOSECONDS.toMicros(System.nanoTime());
		this.tokens.read(0, NOW - monotonic);
		assertThat(this.tokens.now()).as("one node may be wrong").isNull();
		this.tokens.read(1, NOW + HOUR - monotonic);
		this.tokens.read(2, NOW + 1 - monotonic);
		assertThat(this.tokens.now()).isBetween(NOW, NOW + 10 * SECOND);
	}

	@Test
	void twoOfFiveNodesDoNotTellTheTime() {
		FencingTokens ofFive = new FencingTokens(this.wallClock, 5);
		ofFive.read(0, NOW);
		ofFive.read(1, NOW);
		assertThat(ofFive.now()).isNull();
		ofFive.read(2, NOW);
		assertThat(ofFive.now()).isNotNull();
	}

	/**
	 * The monotonic clock stands still while a machine is suspended, so all times
	 * measured by it are too low.
	 */
	@Test
	void nodesAreAskedForTheirTimeAgainAfterTheTimeOfDayHasJumped() {
		this.tokens.read(0, NOW);
		this.tokens.read(1, NOW);
		assertThat(this.tokens.now()).isNotNull();
		this.leap.set(Duration.ofHours(1).toNanos() / 1000);
		assertThat(this.tokens.now()).isNull();
		this.tokens.read(0, NOW + HOUR);
		assertThat(this.tokens.now()).as("one node may be wrong").isNull();
		this.tokens.read(1, NOW + HOUR);
		assertThat(this.tokens.now()).isGreaterThan(NOW + HOUR);
		this.leap.set(0);
		assertThat(this.tokens.now()).as("set back").isNull();
	}

}
