package io.distributedlock.spec;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Checks the small models, and that TLC finds each flaw that is planted in them. All
 * checks run at the same time.
 */
@Tag("full")
@Tag("boot-neutral")
class SpecificationIntegrationTests {

	private static final String FENCED = "OwnerIsAbove";

	/**
	 * Only ends a check that hangs. Beside other tests, a check can take five minutes.
	 */
	private static final Duration TIMEOUT = Duration.ofMinutes(12);

	private static final Map<Model, Future<ModelCheck>> checks = new LinkedHashMap<>();

	private static final ExecutorService threads = Executors
		.newFixedThreadPool(Math.min(Runtime.getRuntime().availableProcessors(), 4));

	static Stream<Model> models() {
		return Stream.of(Model.read("Redlock", "Redlock"), Model.read("Redlock", "RedlockFences"),
				Model.read("HandOver", "HandOverProgress"), Model.read("HandOver", "HandOver"),
				Model.read("Sharing", "Sharing"), Model.read("Sharing", "SharingPermits"),
				Model.read("Sharing", "SharingDeleted"), Model.read("RedlockSharing", "RedlockSharing"));
	}

	/**
	 * Mistakes that developers have made.
	 */
	static Stream<Flaw> mistakes() {
		return Stream.of(Flaw.ofRedlock("AnyToken", Flaw.FENCING), Flaw.ofRedlock("AskAfterRelease", "NothingIsLeft"),
				Flaw.ofRedlock("ForgetExtension", "NothingIsLeft"), Flaw.ofCounterKeys("ForgetFenceAhead"),
				Flaw.ofCounterKeys("ForgetFenceEarly"), Flaw.ofCounterKeys("ProposeBehindTime"),
				Flaw.ofRedlock("CountFromArrival", Flaw.EXCLUSION),
				Flaw.ofRedlock("CountFromALaterQuestion", Flaw.QUORUM), Flaw.ofRedlock("CountOldVotes", Flaw.QUORUM),
				Flaw.ofRedlock("HalfIsEnough", Flaw.EXCLUSION), Flaw.ofRedlock("NoQuarantine", Flaw.EXCLUSION),
				Flaw.ofRedlock("PlainDelete", Flaw.QUORUM),
				Flaw.ofRedlock("RenewOldVotes", Flaw.QUORUM).withGenerations(3),
				Flaw.ofRedlock("RestoreInAnyCase", Flaw.QUORUM), Flaw.ofRedlock("WithdrawAnyVote", Flaw.QUORUM),
				Flaw.ofHandOver("BelieveMessages", Flaw.EXCLUSION),
				Flaw.ofHandOver("CountGrantFromAnswer", Flaw.EXCLUSION),
				Flaw.ofHandOver("CountRenewalFromAnswer", Flaw.EXCLUSION), Flaw.ofHandOver("OneToken", Flaw.FENCING),
				Flaw.ofHandOver("PlainDelete", Flaw.OWNERSHIP),
				Flaw.ofHandOver("StartAnewEvenIfShorter", Flaw.EXCLUSION), Flaw.ofProgress("AskOnce", "NoLostWakeUp"),
				Flaw.ofProgress("ForgetPlace", "NothingIsLeft"), Flaw.ofProgress("ReleaseOnce", "ReleaseArrives"),
				Flaw.ofProgress("WaitForTheDead", "NoLostWakeUp"), Flaw.ofSharing("ForgetOthers", "OthersAreExcluded"),
				Flaw.ofSharing("LeaveFirstInString", "OthersAreExcluded"),
				Flaw.ofSharing("IgnoreQueue", "WritersGetTheirTurn"),
				new Flaw("Sharing", "SharingDeleted", "KeepOldHolders", "LossIsNoticed", 0),
				new Flaw("RedlockSharing", "RedlockReaders", "KeepForgetsFloor", Flaw.FENCING, 0),
				new Flaw("RedlockSharing", "RedlockSharing", "RenewOldVotes", Flaw.QUORUM, 3));
	}

	/**
	 * Events that the protocols do not tolerate, as documented in
	 * {@code docs/contributing/spec/README.md}.
	 */
	static Stream<Flaw> limits() {
		return Stream.of(Flaw.ofRedlock("ClocksDifferTooMuch", Flaw.FENCING),
				Flaw.ofRedlock("ClockJumps", Flaw.EXCLUSION), Flaw.ofHandOver("ClockJumps", Flaw.EXCLUSION),
				Flaw.ofHandOver("FailOver", Flaw.EXCLUSION), Flaw.ofHandOver("ForcedRelease", Flaw.EXCLUSION),
				Flaw.ofHandOver("FailOverOfACounter", FENCED));
	}

	/**
	 * Promises that hold all the same: after a failover or a forced release, the new
	 * holder has a higher token than the previous one, which still relies on the lock.
	 */
	static Stream<Model> silverLinings() {
		return Stream.of("\"FailOver\"", "\"ForcedRelease\"")
			.map((flaw) -> Model.read("HandOver", "HandOver").with("Flaw", flaw).checking(FENCED));
	}

	@BeforeAll
	static void startAll() {
		Stream.of(models(), silverLinings(), Stream.concat(mistakes(), limits()).map(Flaw::model))
			.flatMap((each) -> each)
			.forEach((model) -> checks.put(model, threads.submit(() -> ModelCheck.run(model, 1, TIMEOUT))));
	}

	@AfterAll
	static void stop() {
		threads.shutdownNow();
	}

	@ParameterizedTest
	@MethodSource({ "models", "silverLinings" })
	void modelHolds(Model model) throws Exception {
		ModelCheck check = result(model);
		assertThat(check.holds()).as(check.output()).isTrue();
		assertThat(check.states()).as("states of a complete search").isGreaterThan(10_000);
	}

	@ParameterizedTest
	@MethodSource({ "mistakes", "limits" })
	void flawIsFound(Flaw flaw) throws Exception {
		ModelCheck check = result(flaw.model());
		assertThat(check.isViolated(flaw.violated())).as(check.output()).isTrue();
	}

	@Test
	void everyFlawOfTheModelsIsTried() {
		assertThat(Stream.concat(mistakes(), limits()).map((flaw) -> flaw.module() + " " + flaw.name()))
			.containsOnlyOnceElementsOf(Model.knownFlaws("HandOver", "Redlock", "Sharing", "RedlockSharing"));
	}

	private static ModelCheck result(Model model) throws Exception {
		return checks.get(model).get(TIMEOUT.toMinutes(), TimeUnit.MINUTES);
	}

}
