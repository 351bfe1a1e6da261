package io.distributedlock.chaos;

import java.time.Duration;
import java.util.List;

import io.distributedlock.chaos.Event.Kind;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link OnceChecker}.
 */
class OnceCheckerTests {

	private final History history = new History();

	@Test
	void runWithinThePeriodOfAMarkIsFound() {
		succeed(Kind.SUCCEEDED, Kind.MARKED);
		add(Kind.RAN, "order", 5, 120);
		add(Kind.RAN, "other", 5, 30);
		assertThat(check()).isEmpty();
		add(Kind.RAN, "order", 5, 119);
		assertThat(check()).containsExactly("A duplicate ran: order at 119, after its success at 20");
	}

	@Test
	void duplicateMayRunOnlyIfTheMarkMayHaveBeenLostBefore() {
		succeed(Kind.SUCCEEDED, Kind.MARKED);
		add(Kind.RAN, "order", 5, 50);
		assertThat(check(new Interval(30, 40))).isEmpty();
		assertThat(check(new Interval(51, 60))).hasSize(1);
	}

	@Test
	void duplicateMayRunOrBeRefusedIfTheMarkMayNotHaveBeenStored() {
		succeed(Kind.SUCCEEDED);
		add(Kind.RAN, "order", 5, 50);
		add(Kind.DUPLICATE, "order", 5, 60);
		assertThat(check()).isEmpty();
	}

	@Test
	void refusalWithoutAnEarlierSuccessIsFoundInSpiteOfFaults() {
		succeed(Kind.SUCCEEDED, Kind.MARKED);
		add(Kind.DUPLICATE, "order", 5, 19);
		assertThat(check(new Interval(0, 100))).containsExactly("Refused without an earlier success: order at 19");
	}

	private void succeed(Kind... kinds) {
		add(Kind.RAN, "order", 0, 10);
		List.of(kinds).forEach((kind) -> add(kind, "order", 0, 20));
	}

	private void add(Kind kind, String order, long from, long to) {
		this.history.add(new Event(kind, order, new Interval(from, to)));
	}

	private List<String> check(Interval... doubts) {
		return new OnceChecker(List.of(doubts), Duration.ofNanos(100)).check(this.history);
	}

}
