package io.distributedlock.chaos;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

import io.distributedlock.chaos.Event.Kind;

/**
 * Finds duplicates that ran, and calls that were refused although they were none.
 *
 * @param doubts the times in which the servers may have lost a mark
 * @param period for how long a mark certainly lasts
 */
record OnceChecker(Collection<Interval> doubts, Duration period) {

	List<String> check(History history) {
		List<String> violations = new ArrayList<>();
		for (Timeline order : Timeline.bySubject(history.events())) {
			order.times(Kind.MARKED)
				.forEach((success) -> order.times(Kind.RAN)
					.filter((run) -> isDuplicate(run, success))
					.forEach((run) -> violations.add("A duplicate ran: %s at %d, after its success at %d"
						.formatted(order.subject(), run.to(), success.to()))));
			// No fault excuses this, because the work would never be done
			order.times(Kind.DUPLICATE)
				.filter((refusal) -> order.times(Kind.SUCCEEDED).noneMatch((success) -> success.to() < refusal.to()))
				.forEach((refusal) -> violations
					.add("Refused without an earlier success: %s at %d".formatted(order.subject(), refusal.to())));
		}
		return violations;
	}

	private boolean isDuplicate(Interval run, Interval success) {
		return run.to() > success.to() && run.to() - success.to() < this.period.toNanos()
				&& !new Interval(success.from(), run.to()).meetsAny(this.doubts);
	}

}
