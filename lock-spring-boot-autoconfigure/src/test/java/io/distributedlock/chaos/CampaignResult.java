package io.distributedlock.chaos;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The result of a campaign.
 *
 * @param settings the size of the campaign
 * @param faults how often each fault was caused
 * @param history the actions of the clients
 * @param commands the script calls in the time without faults
 * @param heapGrowth the growth of the heap in bytes, for each client that lived from the
 * beginning to the end
 * @param leftovers locks, waiters and keys that were left in clients and servers
 * @param lostUpdates the updates that were lost in spite of the fence
 * @param windows when the servers may have forgotten locks
 * @param doubts when any server, even one node of a quorum, may have lost data
 */
record CampaignResult(CampaignSettings settings, Map<String, Integer> faults, History history, Commands commands,
		Map<String, Long> heapGrowth, List<String> leftovers, List<String> lostUpdates, List<Interval> windows,
		List<Interval> doubts) {

	/**
	 * How much longer than its bound a call may take on a machine on which servers,
	 * clients and other tests share few processors.
	 */
	private static final Duration TOLERANCE = Duration.ofSeconds(5);

	/**
	 * Redis counts in whole milliseconds, and by a clock that may be adjusted.
	 */
	private static final Duration ROUNDING = Duration.ofMillis(20);

	private static final long MAX_HEAP_GROWTH = 48L << 20;

	/**
	 * The limit of script calls for each attempt. An attempt asks a few times until its
	 * wait time is over, renews and releases. A polling client would need a hundred
	 * calls.
	 */
	private static final int MAX_CALLS_PER_ATTEMPT = 10;

	private static final int MAX_OTHER_CALLS = 100;

	Verdict verdict() {
		Verdict verdict = new HistoryChecker(this.windows, TOLERANCE).check(this.history);
		List<String> violations = new ArrayList<>(verdict.violations());
		violations.addAll(new OnceChecker(this.doubts, OnceWorkload.PERIOD.minus(ROUNDING)).check(this.history));
		violations
			.addAll(new LockTokenChecker(this.doubts, LockTokenWorkload.LIFETIME.minus(ROUNDING)).check(this.history));
		violations.addAll(this.lostUpdates);
		this.leftovers.forEach((leftover) -> violations.add("Left: " + leftover));
		this.heapGrowth.forEach((client, growth) -> {
			if (growth > MAX_HEAP_GROWTH) {
				violations.add("The heap of %s grew by %d bytes".formatted(client, growth));
			}
		});
		if (this.commands.calls() > MAX_CALLS_PER_ATTEMPT * attemptsWithoutFaults() + MAX_OTHER_CALLS) {
			violations.add("%s script calls for %d attempts".formatted(this.commands.calls(), attemptsWithoutFaults()));
		}
		return new Verdict(verdict.expected(), verdict.excesses(), violations);
	}

	/**
	 * Return the number of calls of each kind, by their outcome.
	 */
	Map<String, Long> outcomes() {
		return this.history.waits()
			.stream()
			.collect(Collectors.groupingBy(Wait::what, TreeMap::new, Collectors.counting()));
	}

	/**
	 * Return how many calls other than releases ended in the time without faults.
	 */
	long attemptsWithoutFaults() {
		return this.history.waits()
			.stream()
			.filter((wait) -> !wait.what().startsWith("release"))
			.filter((wait) -> this.commands.time().contains(new Interval(wait.time().to(), wait.time().to())))
			.count();
	}

	double commandsPerAttempt() {
		return this.commands.calls() / Math.max(1, attemptsWithoutFaults());
	}

}
