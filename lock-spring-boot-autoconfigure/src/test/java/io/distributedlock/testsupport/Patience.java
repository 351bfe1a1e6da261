package io.distributedlock.testsupport;

import java.time.Duration;

import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/**
 * Waits for something that is bound to happen, however busy the machine is.
 */
public final class Patience {

	private Patience() {
	}

	/**
	 * Begin a wait that looks often, and gives up only so that a broken test ends.
	 * @return the wait, which still needs its condition
	 */
	public static ConditionFactory await() {
		return Awaitility.await()
			.pollInSameThread()
			.pollDelay(Duration.ZERO)
			.pollInterval(Duration.ofMillis(2))
			.atMost(Duration.ofSeconds(30));
	}

}
