package io.distributedlock.benchmarks.report;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/**
 * The values of all rounds.
 *
 * @param median the median
 * @param min the lowest
 * @param max the highest
 */
record Summary(Figure median, Figure min, Figure max) {

	static Summary of(Collection<Figure> rounds) {
		List<Figure> sorted = rounds.stream().sorted(Comparator.comparingDouble(Figure::value)).toList();
		int size = sorted.size();
		double median = (sorted.get((size - 1) / 2).value() + sorted.get(size / 2).value()) / 2;
		// With fewer than half unsettled, the median lies within the range of the others
		boolean unsettled = 2 * sorted.stream().filter(Figure::unsettled).count() >= size;
		return new Summary(new Figure(median, unsettled), sorted.get(0), sorted.get(size - 1));
	}

	@Override
	public String toString() {
		return (this.min.value() < this.max.value()) ? "%s (%s–%s)".formatted(this.median, this.min, this.max)
				: this.median.toString();
	}

	/**
	 * Format a number with three significant digits, or all digits before the point.
	 */
	static String format(double value) {
		if (Double.isInfinite(value)) {
			return "∞";
		}
		double size = Math.abs(value);
		if (size >= 100 || value == Math.rint(value)) {
			return String.format(Locale.ROOT, "%,.0f", value);
		}
		return String.format(Locale.ROOT, (size >= 10) ? "%.1f" : (size >= 1) ? "%.2f" : "%.3f", value);
	}

}
