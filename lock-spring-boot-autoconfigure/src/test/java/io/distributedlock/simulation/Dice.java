package io.distributedlock.simulation;

import java.util.List;
import java.util.Random;
import java.util.random.RandomGenerator;

/**
 * The only source of randomness, so that the seed decides everything. The algorithm of
 * {@link Random} is the same in every JDK.
 */
final class Dice implements RandomGenerator {

	private final Random random;

	Dice(long seed) {
		// Spread the seeds, because neighbours would begin with nearly the same number
		this.random = new Random(seed * 0x9E3779B97F4A7C15L);
	}

	@Override
	public long nextLong() {
		return this.random.nextLong();
	}

	boolean percent(int chance) {
		return nextInt(100) < chance;
	}

	long oneOf(long... values) {
		return values[nextInt(values.length)];
	}

	<T> T oneOf(List<T> values) {
		return values.get(nextInt(values.size()));
	}

	/**
	 * Return some of the values, at least one.
	 */
	<T> List<T> someOf(List<T> values) {
		List<T> some = values.stream().filter((value) -> percent(30)).toList();
		return some.isEmpty() ? List.of(oneOf(values)) : some;
	}

}
