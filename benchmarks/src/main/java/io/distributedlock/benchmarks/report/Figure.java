package io.distributedlock.benchmarks.report;

import java.util.function.DoubleFunction;

import io.distributedlock.benchmarks.measure.Sample;

/**
 * A number of a report, which is marked if the JIT compiler did not rest for it.
 *
 * @param value the number
 * @param unsettled whether to mark it
 */
record Figure(double value, boolean unsettled) {

	private static final String MARK = "†";

	private static final String LEGEND = """
			%s The JIT compiler did not rest, so the figure may be far from that of a warm JVM: the warm-up ran out of \
			time, or the compiler worked for %d%% or more of the measured turn. A median is marked if that holds for at \
			least half of its rounds, and a ratio if either side is marked.
			"""
		.formatted(MARK, Sample.REST_PERCENT);

	Figure dividedBy(Figure other) {
		return new Figure(this.value / other.value, this.unsettled || other.unsettled);
	}

	String format(DoubleFunction<String> format) {
		return Double.isNaN(this.value) ? "–" : format.apply(this.value) + (this.unsettled ? MARK : "");
	}

	@Override
	public String toString() {
		return format(Summary::format);
	}

	/**
	 * Return the paragraph that explains the marks in tables, which is empty if they have
	 * none.
	 */
	static String legend(String tables) {
		return tables.contains(MARK) ? LEGEND + "\n" : "";
	}

}
