package io.distributedlock.chaos;

import java.time.Duration;
import java.util.List;

import io.distributedlock.chaos.Event.Kind;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link LockTokenChecker}.
 */
class LockTokenCheckerTests {

	private final History history = new History();

	@BeforeEach
	void makeALockTokenThatExpiresAt110() {
		this.history.add(new Hold("maker", "k", 5, 0, new Interval(5, 9)));
		add(Kind.MADE, 10, 20);
	}

	@Test
	void holderBeforeTheExpiryIsFound() {
		hold("late", "k", 110);
		hold("elsewhere", "other", 50);
		assertThat(check()).isEmpty();
		hold("a", "k", 109);
		assertThat(check()).singleElement().asString().startsWith("A holder beside the lock token");
	}

	@Test
	void extensionProlongsTheLockTokenAndAReleaseEndsIt() {
		hold("a", "k", 150);
		add(Kind.EXTENDED, 60, 70);
		assertThat(check()).hasSize(1);
		add(Kind.RELEASING, 150, 150);
		assertThat(check()).isEmpty();
	}

	@Test
	void useMayShortenTheLockTokenByTheTimeOfItsRequest() {
		add(Kind.OPENED, 30, 40);
		hold("a", "k", 100);
		assertThat(check()).isEmpty();
		hold("b", "k", 99);
		assertThat(check()).hasSize(1);
	}

	@Test
	void lockTokenThatIsInvalidBeforeItsEndIsFound() {
		add(Kind.INVALID, 100, 110);
		assertThat(check()).isEmpty();
		add(Kind.INVALID, 50, 60);
		assertThat(check()).containsExactly("The lock token k#5 was invalid PT0.00000005S before its end");
	}

	@Test
	void useAfterTheReleaseIsFound() {
		add(Kind.RELEASED, 30, 40);
		this.history.addUse(new Hold("a", "k", 5, 25, new Interval(41, 42)));
		assertThat(check()).isEmpty();
		this.history.addUse(new Hold("b", "k", 5, 45, new Interval(50, 51)));
		assertThat(check()).singleElement().asString().startsWith("A lock token was used after its release: b ");
	}

	@Test
	void useWithAnotherFencingTokenIsFound() {
		this.history.addUse(new Hold("a", "k", 6, 25, new Interval(30, 31)));
		assertThat(check()).singleElement().asString().startsWith("A use does not have the fencing token");
	}

	@Test
	void onlyAnEarlierFaultIsAnExcuse() {
		hold("a", "k", 50);
		add(Kind.INVALID, 50, 60);
		assertThat(check(new Interval(30, 40))).isEmpty();
		assertThat(check(new Interval(0, 9), new Interval(61, 70))).hasSize(2);
	}

	private void hold(String id, String key, long time) {
		this.history.add(new Hold(id, key, 100 + time, time, new Interval(time, time)));
	}

	private void add(Kind kind, long from, long to) {
		this.history.add(new Event(kind, LockTokenChecker.subject("k", 5), new Interval(from, to)));
	}

	private List<String> check(Interval... doubts) {
		return new LockTokenChecker(List.of(doubts), Duration.ofNanos(100)).check(this.history);
	}

}
