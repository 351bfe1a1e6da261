package io.distributedlock.chaos;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

import io.distributedlock.chaos.Event.Kind;

/**
 * Finds lock tokens that ended too early, or worked for too long. The
 * {@link HistoryChecker} checks that their uses exclude each other.
 *
 * @param doubts the times in which the servers may have lost a lock token, or its release
 * @param lifetime for how long a lock token certainly lasts after it was made or extended
 */
record LockTokenChecker(Collection<Interval> doubts, Duration lifetime) {

	/**
	 * Return the name of a lock token in the history.
	 */
	static String subject(String key, long fencingToken) {
		return key + "#" + fencingToken;
	}

	List<String> check(History history) {
		List<String> violations = new ArrayList<>();
		List<Hold> unexplained = new ArrayList<>(history.uses());
		Map<String, List<Hold>> holds = history.holds().stream().collect(Collectors.groupingBy(Hold::key));
		for (Timeline token : Timeline.bySubject(history.events())) {
			token.times(Kind.MADE).forEach((made) -> {
				String[] name = token.subject().split("#");
				String key = name[0];
				long fencingToken = Long.parseLong(name[1]);
				checkLifetime(token, made, holds.getOrDefault(key, List.of()), violations);
				checkRefusals(token, made, violations);
				List<Hold> uses = unexplained.stream()
					.filter((use) -> use.token() == fencingToken && key.equals(use.key()))
					.toList();
				unexplained.removeAll(uses);
				checkRelease(token, made, uses, violations);
			});
		}
		unexplained.forEach((use) -> violations.add("A use does not have the fencing token of its lock token: " + use));
		return violations;
	}

	private void checkLifetime(Timeline token, Interval made, List<Hold> holds, List<String> violations) {
		long end = earliestEnd(token);
		holds.stream()
			.filter((hold) -> hold.belief().to() > made.to() && Math.max(hold.belief().from(), made.to()) < end)
			.filter((hold) -> isCertain(made, hold.belief().to()))
			.forEach(
					(hold) -> violations.add("A holder beside the lock token %s: %s".formatted(token.subject(), hold)));
	}

	private void checkRefusals(Timeline token, Interval made, List<String> violations) {
		long end = earliestEnd(token);
		token.times(Kind.INVALID)
			.filter((call) -> call.to() < end && isCertain(made, call.to()))
			.forEach((call) -> violations.add("The lock token %s was invalid %s before its end"
				.formatted(token.subject(), Duration.ofNanos(end - call.to()))));
	}

	private void checkRelease(Timeline token, Interval made, List<Hold> uses, List<String> violations) {
		uses.stream()
			.filter((use) -> token.times(Kind.RELEASED).anyMatch((release) -> release.to() < use.asked()))
			.filter((use) -> isCertain(made, use.belief().from()))
			.forEach((use) -> violations.add("A lock token was used after its release: " + use));
	}

	/**
	 * Return the earliest time at which a lock token may end. A use counts the remaining
	 * time from when it asked for it, so it can take off as much as its request took.
	 */
	private long earliestEnd(Timeline token) {
		long expiry = token.times(Kind.MADE, Kind.EXTENDED).mapToLong(Interval::from).max().orElseThrow()
				+ this.lifetime.toNanos() - token.times(Kind.OPENED).mapToLong((call) -> call.to() - call.from()).sum();
		return token.times(Kind.RELEASING).mapToLong(Interval::from).reduce(expiry, Math::min);
	}

	private boolean isCertain(Interval made, long until) {
		return !new Interval(made.from(), until).meetsAny(this.doubts);
	}

}
