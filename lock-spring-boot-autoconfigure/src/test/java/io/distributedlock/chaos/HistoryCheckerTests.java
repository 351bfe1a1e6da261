package io.distributedlock.chaos;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link HistoryChecker} and {@link History}.
 */
class HistoryCheckerTests {

	private static final Duration NONE = Duration.ZERO;

	private final History history = new History();

	@Test
	void consecutiveHoldsWithRisingTokensAreAccepted() {
		hold("a", 1, 0, 10, 20);
		hold("b", 2, 5, 20, 30);
		hold("c", 9, 25, 31, 31);
		assertThat(check().violations()).isEmpty();
	}

	@Test
	void twoHoldersAtTheSameTimeAreFound() {
		hold("a", 1, 0, 10, 20);
		hold("b", 2, 15, 19, 30);
		assertThat(check().violations()).singleElement()
			.asString()
			.startsWith("Two holders: k: a with token 1")
			.contains("b with token 2");
	}

	@Test
	void holderWithinALongerHoldIsFound() {
		hold("long", 1, 0, 10, 100);
		hold("b", 2, 5, 20, 30);
		hold("c", 3, 5, 40, 40);
		assertThat(check().violations()).hasSize(2);
	}

	@Test
	void holdersOfDifferentKeysMayOverlap() {
		hold("a", 1, 0, 10, 20);
		this.history.add(new Hold("b", "other", 1, 0, new Interval(10, 20)));
		assertThat(check().violations()).isEmpty();
	}

	@Test
	void twoHoldersAreExpectedOnlyWithinAWindow() {
		hold("a", 1, 0, 10, 20);
		hold("b", 2, 15, 18, 30);
		assertThat(check(new Interval(15, 20)).violations()).isEmpty();
		assertThat(check(new Interval(15, 20)).expected()).hasSize(1);
		assertThat(check(new Interval(15, 19)).violations()).hasSize(1);
		assertThat(check(new Interval(19, 25)).violations()).hasSize(1);
		assertThat(check(new Interval(19, 25)).expected()).isEmpty();
	}

	@Test
	void tokenThatDoesNotRiseIsFound() {
		hold("a", 5, 0, 10, 20);
		hold("b", 6, 5, 21, 30);
		hold("c", 4, 25, 31, 40);
		assertThat(check().violations()).singleElement()
			.asString()
			.startsWith("Token does not rise: c of k")
			.contains("asked for after b of k");
	}

	@Test
	void staleTokenOfANewHolderIsFoundEvenInAWindow() {
		hold("a", 5, 0, 10, 20);
		hold("b", 4, 12, 15, 30);
		assertThat(check(new Interval(0, 100)).violations()).singleElement().asString().startsWith("Token does not");
	}

	@Test
	void lowerTokenAfterALocalHandOverIsAcceptedOnlyInAWindow() {
		hold("a-1", 5, 0, 10, 30);
		hold("b-1", 100, 12, 15, 20);
		hold("a-2", 6, 25, 31, 40);
		assertThat(check(new Interval(15, 31)).violations()).isEmpty();
		assertThat(check(new Interval(15, 30)).violations()).singleElement().asString().startsWith("Token does not");
	}

	@Test
	void lowerTokenWithoutALocalHandOverIsFound() {
		hold("a-1", 5, 0, 10, 30);
		hold("b-1", 100, 12, 15, 20);
		hold("c-2", 6, 25, 31, 40);
		hold("a-3", 5 + 64, 35, 41, 50);
		assertThat(check(new Interval(0, 100)).violations()).hasSize(2)
			.allSatisfy((violation) -> assertThat(violation).startsWith("Token does not rise: "));
	}

	@Test
	void lowerTokenAfterALocalHandOverInALaterJvmIsFound() {
		hold("b-1", 100, 12, 15, 20);
		hold("a-1", 5, 16, 21, 30);
		hold("a-2", 6, 25, 31, 40);
		assertThat(check(new Interval(0, 100)).violations()).hasSize(2).last().asString().contains("a-2 of k");
	}

	@Test
	void grantThatRedisForgotWhileItsReplyWasUnderWayMayBePassedOn() {
		hold("b-1", 100, 12, 15, 20);
		hold("a-1", 5, 13, 21, 30);
		hold("a-2", 6, 25, 31, 40);
		assertThat(check(new Interval(0, 100)).violations()).isEmpty();
		assertThat(check().violations()).singleElement().asString().contains("a-2 of k");
	}

	@Test
	void anyOrderOfTokensIsAcceptedForConcurrentRequests() {
		hold("a", 5, 0, 10, 12);
		hold("b", 4, 9, 15, 30);
		assertThat(check().violations()).isEmpty();
	}

	@Test
	void tokenWithTwoHoldersIsFound() {
		hold("a", 5, 0, 10, 12);
		hold("b", 5, 9, 15, 30);
		assertThat(check().violations()).singleElement().asString().startsWith("One token for two");
	}

	@Test
	void waitBeyondItsBoundIsFound() {
		this.history.add(new Wait("a", "acquire", new Interval(0, 130), Duration.ofNanos(100)));
		this.history.add(new Wait("a", "acquire", new Interval(0, 100), Duration.ofNanos(100)));
		Verdict verdict = new HistoryChecker(List.of(), Duration.ofNanos(29)).check(this.history);
		assertThat(verdict.violations()).singleElement().asString().startsWith("Waited too long by PT0.00000003S");
		assertThat(verdict.excesses()).containsExactly(Duration.ofNanos(30));
		assertThat(new HistoryChecker(List.of(), Duration.ofNanos(30)).check(this.history).violations()).isEmpty();
	}

	@Test
	void timeInWhichTheJvmDidNotRunDoesNotCount() {
		this.history.add(new Wait("a", "acquire", new Interval(0, 130), Duration.ofNanos(100)));
		this.history.add(new Stall("b", new Interval(0, 130)));
		this.history.add(new Stall("a", new Interval(0, 20)));
		assertThat(check().violations()).hasSize(1);
		this.history.add(new Stall("a", new Interval(120, 200)));
		assertThat(check().violations()).isEmpty();
	}

	@Test
	void lossOfWhichTheHolderWasNotToldIsFound() {
		this.history.add(new Loss("a", true, Duration.ofMillis(1)));
		assertThat(check().violations()).isEmpty();
		this.history.add(new Loss("b", false, Duration.ofSeconds(2)));
		assertThat(check().violations()).containsExactly("The holder was not told in PT2S that it lost b");
	}

	@Test
	void historyReadsTheRecordsOfClients(@TempDir Path directory) throws Exception {
		Path file = directory.resolve("a.txt");
		HistoryWriter writer = new HistoryWriter(file);
		writer.hold(HistoryWriter.HOLD, 1, "k", 7, 3, 10, 10, 2);
		writer.hold(HistoryWriter.HOLD, 1, "k", 7, 3, 10, 20, 2);
		writer.wait("acquire", 3, 10, Duration.ofNanos(50));
		writer.stall(1, 2);
		writer.loss(1, false, 1);
		writer.error(new IllegalStateException("one\ntwo"));
		Files.writeString(file, Files.readString(file) + "hold 2 k 8 3 1");
		this.history.read("a", file);
		assertThat(this.history.holds()).containsExactly(new Hold("a-1", "k", 7, 3, new Interval(10, 20), 2));
		assertThat(this.history.waits())
			.containsExactly(new Wait("a", "acquire", new Interval(3, 10), Duration.ofNanos(50)));
		assertThat(this.history.stalls()).containsExactly(new Stall("a", new Interval(1, 2)));
		assertThat(this.history.losses()).containsExactly(new Loss("a-1", false, Duration.ofNanos(1)));
		assertThat(check().violations()).containsExactly("a: error java.lang.IllegalStateException: one two",
				"The holder was not told in PT0.000000001S that it lost a-1");
	}

	@Test
	void usesOfALockTokenShareItsFencingTokenButMustTakeTurns() {
		hold("a", 5, 0, 10, 20);
		this.history.addUse(new Hold("b", "k", 5, 21, new Interval(30, 40)));
		assertThat(check().violations()).isEmpty();
		this.history.addUse(new Hold("c", "k", 5, 21, new Interval(35, 50)));
		assertThat(check().violations()).singleElement().asString().startsWith("Two holders: k: b ");
	}

	@Test
	void readersMayOverlapInAnyOrderOfTheirTokensButNotWithAWriter() {
		share("a", 6, 0, 10, 20);
		share("b", 5, 11, 12, 30);
		assertThat(check().violations()).isEmpty();
		hold("w", 7, 25, 29, 40);
		assertThat(check().violations()).singleElement().asString().startsWith("Two holders: k: b with token 5");
	}

	@Test
	void tokenOfAWriterThatIsNotAboveThoseOfReadersIsFound() {
		share("a", 6, 0, 10, 20);
		hold("w", 5, 21, 22, 30);
		share("b", 4, 31, 32, 40);
		assertThat(check().violations()).hasSize(2)
			.allSatisfy((violation) -> assertThat(violation).startsWith("Token does not rise: "));
	}

	@Test
	void moreHoldersThanPermitsAreFound() {
		takeOneOfTwoPermits("a", 1, 10, 100);
		takeOneOfTwoPermits("b", 2, 20, 30);
		takeOneOfTwoPermits("c", 3, 30, 50);
		assertThat(check().violations()).isEmpty();
		takeOneOfTwoPermits("d", 4, 49, 60);
		assertThat(check().violations()).singleElement().asString().startsWith("More holders than permits: k: c ");
	}

	@Test
	void moreHoldersThanPermitsAreExpectedOnlyWithinAWindow() {
		takeOneOfTwoPermits("a", 1, 10, 40);
		takeOneOfTwoPermits("b", 2, 20, 100);
		takeOneOfTwoPermits("c", 3, 30, 100);
		assertThat(check(new Interval(30, 40)).violations()).isEmpty();
		assertThat(check(new Interval(30, 40)).expected()).hasSize(1);
		assertThat(check(new Interval(30, 39)).violations()).hasSize(1);
		assertThat(check(new Interval(31, 40)).violations()).hasSize(1);
	}

	@Test
	void holderOfAPermitBesideAnExclusiveOneIsFound() {
		hold("w", 1, 0, 10, 30);
		takeOneOfTwoPermits("a", 2, 20, 40);
		assertThat(check().violations()).singleElement().asString().startsWith("Two holders: k: w ");
	}

	@Test
	void tokenOfAPermitThatDoesNotRiseIsFound() {
		takeOneOfTwoPermits("a", 2, 10, 30);
		takeOneOfTwoPermits("b", 1, 20, 40);
		assertThat(check().violations()).singleElement().asString().startsWith("Token does not rise: b ");
	}

	private void takeOneOfTwoPermits(String id, long token, long from, long to) {
		this.history.add(new Hold(id, "k", token, from, new Interval(from, to), 2));
	}

	private void share(String id, long token, long asked, long from, long to) {
		this.history.add(new Hold(id, "k", token, asked, new Interval(from, to), Integer.MAX_VALUE));
	}

	private void hold(String id, long token, long asked, long from, long to) {
		this.history.add(new Hold(id, "k", token, asked, new Interval(from, to)));
	}

	private Verdict check(Interval... windows) {
		return new HistoryChecker(List.of(windows), NONE).check(this.history);
	}

}
