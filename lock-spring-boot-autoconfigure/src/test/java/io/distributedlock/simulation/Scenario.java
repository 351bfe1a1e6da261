package io.distributedlock.simulation;

import java.util.List;

/**
 * The conditions of one run. Each run has only some kinds of option and fault, because
 * all of them together would hide each other's effects.
 *
 * @param latency the average time from an instance to the store
 * @param ttl the default time to live
 * @param calls the number of calls
 * @param period the time within which they begin
 * @param longestWork for how long a caller usually holds its lock at most
 * @param options what some of the calls do differently
 * @param percentWithOption how many calls do that
 * @param faults the number of faults
 * @param kindsOfFault what goes wrong
 */
record Scenario(long latency, long ttl, long calls, long period, long longestWork, List<Option> options,
		int percentWithOption, long faults, List<Fault> kindsOfFault) {

	static Scenario roll(Dice dice) {
		long latency = dice.oneOf(Nanos.millis(1) / 10, Nanos.millis(1), Nanos.millis(20));
		long ttl = Nanos.seconds(dice.oneOf(1, 3, 30));
		long calls = dice.oneOf(5, 10, 20, 40);
		long period = Nanos.millis(dice.oneOf(200, 2000, 10_000));
		long longestWork = dice.oneOf(Nanos.millis(1), Nanos.millis(30), Nanos.millis(500), 3 * ttl / 2);
		return new Scenario(latency, ttl, calls, period, longestWork, dice.someOf(List.of(Option.values())),
				dice.oneOf(List.of(30, 90)), dice.oneOf(0, 1, 4, 12), dice.someOf(List.of(Fault.values())));
	}

	Option rollOption(Dice dice) {
		return dice.percent(this.percentWithOption) ? dice.oneOf(this.options) : Option.NONE;
	}

	/**
	 * Return how long some round trips take at most, with the delays of timers and pools.
	 */
	long roundTrips(int count) {
		return count * (3 * this.latency + Instance.MAX_LATENESS);
	}

	@Override
	public String toString() {
		return "%d calls with %s, %d faults of %s, a ttl of %s, and a latency of %s".formatted(this.calls, this.options,
				this.faults, this.kindsOfFault, Nanos.format(this.ttl), Nanos.format(this.latency));
	}

}
