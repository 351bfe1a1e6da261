package io.distributedlock.benchmarks.measure;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * What one contestant reached in one round.
 */
public final class Sample {

	/**
	 * A JIT compiler rests if it works for less than this percentage of the time. It
	 * never stops altogether, as rarely used methods keep reaching their thresholds.
	 */
	public static final int REST_PERCENT = 5;

	private static final Metric COMPILING = Metric.of("% of the time compiling");

	private final Map<Metric, Double> values = new LinkedHashMap<>();

	private boolean unsettled;

	static boolean isRest(double percentCompiling) {
		return percentCompiling < REST_PERCENT;
	}

	/**
	 * Add a value.
	 * @param metric the column
	 * @param value the value
	 * @return this sample
	 */
	public Sample with(Metric metric, double value) {
		this.values.put(metric, value);
		return this;
	}

	/**
	 * Add what the JIT compiler did.
	 * @param warmUpCutShort whether the warm-up ended before the compiler rested
	 * @param percentCompiling for how much of the measured time it worked
	 * @return this sample
	 */
	public Sample withCompiler(boolean warmUpCutShort, double percentCompiling) {
		this.unsettled = warmUpCutShort || !isRest(percentCompiling);
		// Several compiler threads can add up to more than the whole time
		return with(COMPILING, Math.min(100, percentCompiling));
	}

	/**
	 * Return whether the JIT compiler did not rest, so that reports must mark the values.
	 * @return whether to mark them
	 */
	public boolean isUnsettled() {
		return this.unsettled;
	}

	/**
	 * Return the values in the order of the columns.
	 * @return the values
	 */
	public Map<Metric, Double> values() {
		return Collections.unmodifiableMap(this.values);
	}

}
