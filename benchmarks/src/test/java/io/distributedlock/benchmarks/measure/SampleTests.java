package io.distributedlock.benchmarks.measure;

import io.distributedlock.benchmarks.report.CsvReport;
import io.distributedlock.benchmarks.report.HeadlineReport;
import io.distributedlock.benchmarks.report.MarkdownReport;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for how reports mark a {@link Sample} for which the JIT compiler did not rest.
 */
class SampleTests {

	private static final String BARE = "bare limit";

	private static final String OURS = "@DistributedLock";

	private static final String LEGEND = "† The JIT compiler did not rest";

	private final CallRow row = AnnotatedCalls.all().get(0).rows().get(0);

	private final Results results = new Results();

	@Test
	void nothingIsMarkedIfTheCompilerRested() {
		add(BARE, 1000, false, 0);
		add(OURS, 500, false, 4.9);
		assertThat(markdown()).contains("| 0.50 |").doesNotContain("†");
	}

	@Test
	void compilingDuringTheTurnMarksAllItsFigures() {
		add(BARE, 1000, false, 0);
		add(OURS, 500, false, 5);
		assertThat(headline()).contains("| bare limit: 1,000/s | 0.50† | – |", "| 2.0 | 1.0† | – |", LEGEND);
		assertThat(markdown().replace(headline(), "")).contains("| @DistributedLock | 500† | 0.500† | 1,000† |",
				LEGEND);
	}

	@Test
	void warmUpThatWasCutShortMarksAQuietTurn() {
		add(BARE, 1000, false, 0);
		add(OURS, 500, true, 0);
		assertThat(headline()).contains("| 0.50† |");
	}

	@Test
	void markOfTheLimitCarriesOverToTheRatios() {
		add(BARE, 1000, false, 60);
		add(OURS, 500, false, 0);
		assertThat(markdown()).contains("| bare limit: 1,000†/s | 0.50† | – |", "| @DistributedLock | 500 | 0.500† |");
	}

	@Test
	void medianIsMarkedFromHalfOfTheRoundsOn() {
		add(OURS, 100, false, 60);
		add(OURS, 500, false, 0);
		add(OURS, 600, false, 0);
		assertThat(markdown()).contains("| 500 (100†–600) |");
		add(OURS, 300, false, 60);
		assertThat(markdown()).contains("| 400† (100†–600) |");
	}

	@Test
	void csvMarksEachRoundByItself() {
		add(OURS, 100, false, 60);
		add(OURS, 500, false, 0);
		assertThat(new CsvReport(this.results).write().lines()).contains("measure,contestant,metric,round,value,remark",
				"annotated-64-threads,\"@DistributedLock\",\"calls/s\",1,100.0,JIT compiler not at rest",
				"annotated-64-threads,\"@DistributedLock\",\"calls/s\",2,500.0,");
	}

	private void add(String contestant, double rate, boolean warmUpCutShort, double percentCompiling) {
		this.results.add(this.row, contestant,
				new Sample().with(CallRow.CALLS, rate)
					.with(CallRow.BYTES, 2 * rate)
					.withCompiler(warmUpCutShort, percentCompiling));
	}

	private String headline() {
		return new HeadlineReport(this.results).write();
	}

	private String markdown() {
		return new MarkdownReport(this.results).write("");
	}

}
