package io.distributedlock.benchmarks.measure;

import java.time.Duration;

/**
 * How much time a run takes.
 *
 * @param rounds how often each contestant has its turn
 * @param longRounds the same, for measures that take long
 * @param warmUp how long one step of a warm-up takes
 * @param longestWarmUp how long a warm-up goes on if the JIT compiler does not rest
 * @param firstWarmUp how many times as long the first warm-up may take
 * @param watch how long to watch where commands come from
 * @param time how long to measure
 * @param handOvers how many times to hand over a lock
 * @param idle how long to watch waiters
 * @param renewedTtl the time to live of locks that are renewed
 * @param churn how long to lock and unlock before looking at the renewals of one lock
 */
public record Effort(int rounds, int longRounds, Duration warmUp, Duration longestWarmUp, int firstWarmUp,
		Duration watch, Duration time, int handOvers, Duration idle, Duration renewedTtl, Duration churn) {

	/**
	 * Return the effort of a run whose numbers are to be trusted.
	 * @return an hour or more
	 */
	public static Effort standard() {
		return new Effort(5, 3, Duration.ofSeconds(2), Duration.ofMinutes(1), 3, Duration.ofMillis(300),
				Duration.ofSeconds(3), 300, Duration.ofSeconds(15), Duration.ofSeconds(30), Duration.ofMinutes(1));
	}

	/**
	 * Return the effort of a run that shows whether everything works, and orders of
	 * magnitude.
	 * @return less than five minutes
	 */
	public static Effort quick() {
		return new Effort(1, 1, Duration.ofMillis(300), Duration.ofMillis(300), 1, Duration.ofMillis(100),
				Duration.ofMillis(700), 100, Duration.ofSeconds(2), Duration.ofSeconds(6), Duration.ofSeconds(2));
	}

	/**
	 * Return the effort for the {@link AnnotatedCalls} alone.
	 * @return many short turns
	 */
	public static Effort headline() {
		Effort standard = standard();
		return new Effort(10, 10, standard.warmUp, standard.longestWarmUp, standard.firstWarmUp, standard.watch,
				Duration.ofMillis(600), standard.handOvers, standard.idle, standard.renewedTtl, standard.churn);
	}

	/**
	 * Set the number of rounds, of long measures too.
	 * @param rounds how often each contestant has its turn
	 * @return the effort with that number
	 */
	public Effort withRounds(int rounds) {
		return new Effort(rounds, rounds, this.warmUp, this.longestWarmUp, this.firstWarmUp, this.watch, this.time,
				this.handOvers, this.idle, this.renewedTtl, this.churn);
	}

	Duration warmUpBound(boolean first) {
		return this.longestWarmUp.multipliedBy(first ? this.firstWarmUp : 1);
	}

	/**
	 * Return how long to watch renewals: two periods, each a third of the time to live.
	 */
	Duration renewalWindow() {
		return this.renewedTtl.dividedBy(3).multipliedBy(2);
	}

}
