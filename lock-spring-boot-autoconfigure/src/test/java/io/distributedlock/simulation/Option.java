package io.distributedlock.simulation;

import java.time.Duration;

import io.distributedlock.LockSpec;

/**
 * What a {@link Call} may do differently from the other calls of its {@link Lock}.
 */
enum Option {

	NONE, OWN_TTL, NO_RENEWAL, MAX_HOLD, MAX_WAITERS, SEVERAL_KEYS, CANCELLATION;

	static final Duration TTL = Duration.ofSeconds(2);

	LockSpec applyTo(LockSpec spec, Dice dice) {
		return switch (this) {
			case OWN_TTL -> spec.withTtl(TTL);
			case NO_RENEWAL -> spec.withRenew(false);
			// A shorter lease could begin and run out between two requests of a waiter.
			// No hint announces that, so the lock would be free until the second request
			case MAX_HOLD -> spec.withMaxHold(Duration.ofMillis(dice.oneOf(1000, 1500)));
			case MAX_WAITERS -> spec.withMaxWaiters(dice.nextInt(3));
			case NONE, SEVERAL_KEYS, CANCELLATION -> spec;
		};
	}

}
