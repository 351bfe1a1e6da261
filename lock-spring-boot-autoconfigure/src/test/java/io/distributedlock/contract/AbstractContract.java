package io.distributedlock.contract;

import java.util.EnumSet;
import java.util.Set;

import io.distributedlock.store.LockStore;
import io.distributedlock.testsupport.Turns;
import org.junit.jupiter.api.TestInstance;

import static org.assertj.core.api.Assumptions.assumeThat;

/**
 * What a contract needs to know about the store that it tests.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class AbstractContract {

	/**
	 * Create a store that is not started. All stores of one test have the same locks.
	 */
	protected abstract LockStore createStore() throws Exception;

	/**
	 * Return the features of the store. By default, it has all of them.
	 */
	protected Set<Feature> features() {
		return EnumSet.allOf(Feature.class);
	}

	/**
	 * Return whether the reply for a busy lock says for how long it has been held. A
	 * quorum knows that only in an inspection.
	 */
	protected boolean knowsHoldTimes() {
		return has(Feature.HOLD_TIMES);
	}

	/**
	 * Create a store whose {@link Turns turns} outlast the test, if it lets tests set
	 * them.
	 */
	final LockStore createStoreWithLongTurns() throws Exception {
		LockStore store = createStore();
		return Turns.canBeProlonged(store) ? Turns.prolong(store) : store;
	}

	final boolean has(Feature feature) {
		return features().contains(feature);
	}

	/**
	 * Skip the test unless the store has a feature.
	 */
	final void needs(Feature feature) {
		assumeThat(has(feature)).isTrue();
	}

}
