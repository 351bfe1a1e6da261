package io.distributedlock.testsupport;

import java.time.Duration;

import io.distributedlock.store.LockStore;

import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Controls how long a store keeps a lock for the waiter whose turn it is. A busy machine
 * can miss the real turn of 100 or 200 ms, which changes the order of waiters. The end of
 * a turn also removes abandoned places, which hides a missing release.
 */
public final class Turns {

	private static final String SETTER = "setTurn";

	private Turns() {
	}

	/**
	 * Return whether a store has the method {@code setTurn(Duration)}, as those of this
	 * library do.
	 * @param store any store
	 * @return whether {@link #prolong} works
	 */
	public static boolean canBeProlonged(LockStore store) {
		return ReflectionUtils.findMethod(store.getClass(), SETTER, Duration.class) != null;
	}

	/**
	 * Make the turns of a store last 20 seconds, longer than a test waits for a result. A
	 * lease that begins with a turn may last as long in the store.
	 * @param <S> the type of the store
	 * @param store a store of this library that is not started
	 * @return the store
	 */
	public static <S extends LockStore> S prolong(S store) {
		ReflectionTestUtils.invokeMethod(store, SETTER, Duration.ofSeconds(20));
		return store;
	}

}
