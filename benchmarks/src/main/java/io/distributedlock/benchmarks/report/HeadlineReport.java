package io.distributedlock.benchmarks.report;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

import io.distributedlock.benchmarks.contestant.Contestant;
import io.distributedlock.benchmarks.measure.CallRow;
import io.distributedlock.benchmarks.measure.Metric;
import io.distributedlock.benchmarks.measure.Results;
import io.distributedlock.benchmarks.measure.Sample;

/**
 * Every {@link CallRow} in one table of throughput and one of memory.
 */
public final class HeadlineReport {

	private static final List<String> COLUMNS = List.of(Contestant.APP_OURS.title(), Contestant.APP_SHEDLOCK.title(),
			Contestant.APP_SPRING.title(), Contestant.REDISSON.title());

	private final Results results;

	private final List<CallRow> rows;

	/**
	 * Create a report.
	 * @param results the results
	 */
	public HeadlineReport(Results results) {
		this.results = results;
		this.rows = results.measures().stream().filter(CallRow.class::isInstance).map(CallRow.class::cast).toList();
	}

	/**
	 * Write the report.
	 * @return the text, which is empty if no such row was measured
	 */
	public String write() {
		if (this.rows.isEmpty()) {
			return "";
		}
		List<List<String>> rates = new ArrayList<>(List.of(header("throughput, × the limit")));
		List<List<String>> bytes = new ArrayList<>(List.of(header("kB allocated per call")));
		for (CallRow row : this.rows) {
			String limit = row.references().get(0);
			rates.add(cells(row, "%s: %s/s".formatted(limit, median(row, limit, CallRow.CALLS)),
					(column) -> ratio(row, column)));
			bytes.add(cells(row, kilobytes(row, limit), (column) -> kilobytes(row, column)));
		}
		String tables = "%s\n%s\n".formatted(table(rates), table(bytes));
		return "## The annotated call with Actuator\n\n" + tables + Figure.legend(tables) + notes();
	}

	private static List<String> header(String title) {
		List<String> cells = new ArrayList<>(List.of(title, "limit"));
		cells.addAll(COLUMNS);
		return cells;
	}

	private static List<String> cells(CallRow row, String limit, UnaryOperator<String> cell) {
		List<String> cells = new ArrayList<>(List.of(row.title(), limit));
		COLUMNS.stream().map(cell).forEach(cells::add);
		return cells;
	}

	private String ratio(CallRow row, String column) {
		return median(row, column, CallRow.CALLS).dividedBy(median(row, row.references().get(0), CallRow.CALLS))
			.format((ratio) -> String.format(Locale.ROOT, "%.2f", ratio));
	}

	private String kilobytes(CallRow row, String column) {
		return median(row, column, CallRow.BYTES).format((bytes) -> String.format(Locale.ROOT, "%.1f", bytes / 1000));
	}

	/**
	 * Return the median of all rounds, or NaN if there were none.
	 */
	private Figure median(CallRow row, String column, Metric metric) {
		List<Sample> samples = this.results.samples(row).getOrDefault(column, List.of());
		return samples.isEmpty() ? new Figure(Double.NaN, false) : MarkdownReport.summary(samples, metric).median();
	}

	private static String table(List<List<String>> lines) {
		List<String> text = lines.stream().map(MarkdownReport::row).collect(Collectors.toCollection(ArrayList::new));
		text.add(1, text.get(0).replaceAll("[^|]+", "---"));
		return String.join("\n", text) + "\n";
	}

	private String notes() {
		return this.rows.stream()
			.flatMap((row) -> this.results.notes(row).stream().map((note) -> "- %s: %s\n".formatted(row.title(), note)))
			.collect(Collectors.joining());
	}

}
