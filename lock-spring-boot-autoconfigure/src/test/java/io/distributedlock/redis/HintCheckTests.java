package io.distributedlock.redis;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.redis.internal.HintSubscription;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link HintCheck}.
 */
class HintCheckTests {

	private final AtomicLong now = new AtomicLong();

	private final AtomicInteger scripts = new AtomicInteger();

	private final AtomicInteger moves = new AtomicInteger();

	private final HintSubscription hints = mock(HintSubscription.class);

	private boolean heard = true;

	private final HintCheck check = new HintCheck(this.hints, () -> {
		this.scripts.incrementAndGet();
		return CompletableFuture.completedStage(this.heard);
	}, this.now::get);

	@BeforeEach
	void subscribe() {
		given(this.hints.isActive()).willReturn(true);
		given(this.hints.ping()).willReturn(CompletableFuture.completedStage(null));
		willAnswer((call) -> this.moves.incrementAndGet()).given(this.hints).openAgain();
	}

	@Test
	void subscriptionThatIsHeardStaysAndIsSeldomChecked() {
		repeatFor(60, this.check::waiting);
		assertThat(this.scripts).hasValue(12);
		repeatFor(60, this.check::missed);
		assertThat(this.scripts).hasValue(72);
		assertThat(this.moves).hasValue(0);
	}

	@Test
	void instanceWithoutASubscriptionSendsNothing() {
		given(this.hints.isActive()).willReturn(false);
		this.check.connected();
		assertThat(this.scripts).hasValue(0);
	}

	@Test
	void serverThatNeverCountsTheSubscriberCausesFewNewConnections() {
		this.heard = false;
		repeatFor(600, this.check::missed);
		assertThat(this.moves).hasValueBetween(9, 12);
		this.heard = true;
		this.check.connected();
		this.heard = false;
		this.moves.set(0);
		this.check.connected();
		assertThat(this.moves).hasValue(1);
	}

	private void repeatFor(int seconds, Runnable action) {
		for (int i = 0; i < 2 * seconds; i++) {
			this.now.addAndGet(TimeUnit.MILLISECONDS.toNanos(500));
			action.run();
		}
	}

}
