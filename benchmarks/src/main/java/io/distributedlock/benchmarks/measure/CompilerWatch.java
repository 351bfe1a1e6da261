package io.distributedlock.benchmarks.measure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

import io.distributedlock.benchmarks.task.ReadCompiler;
import io.distributedlock.benchmarks.task.ReadCompiler.Reading;
import io.distributedlock.benchmarks.worker.Worker;

/**
 * Tells whether the JIT compilers of a contestant's JVMs rest under a load, and warms up
 * until they do. Libraries differ widely in the amount of code to compile, so a fixed
 * time would be too short for some and wasted on others.
 */
final class CompilerWatch {

	/**
	 * A compiler works in bursts, so one quiet step under a new load can be a mere lull.
	 */
	static final int QUIET_STEPS = 3;

	private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

	private final Compilers compilers;

	private final LongSupplier clock;

	private List<Reading> before = List.of();

	private long start;

	CompilerWatch(Compilers compilers, LongSupplier clock) {
		this.compilers = compilers;
		this.clock = clock;
	}

	static CompilerWatch of(List<Worker> workers) {
		return new CompilerWatch(() -> {
			List<Reading> readings = new ArrayList<>();
			for (Worker worker : workers) {
				readings.add(worker.call(new ReadCompiler()));
			}
			return readings;
		}, System::nanoTime);
	}

	/**
	 * Repeat a load until the compilers rest for some steps in a row, or time is up.
	 */
	WarmUp warmUp(Load load, Duration step, int quietSteps, Duration longest) throws InterruptedException {
		long begin = this.clock.getAsLong();
		int quiet = 0;
		Duration time;
		do {
			start();
			load.run(step);
			quiet = Sample.isRest(stop()) ? quiet + 1 : 0;
			time = Duration.ofNanos(this.clock.getAsLong() - begin);
		}
		while (quiet < quietSteps && time.compareTo(longest) < 0);
		return new WarmUp(time, quiet == quietSteps);
	}

	void start() throws InterruptedException {
		this.before = this.compilers.read();
		this.start = this.clock.getAsLong();
	}

	/**
	 * Return for how many percent of the time since {@link #start()} the busiest JVM
	 * compiled.
	 * <p>
	 * A JVM counts a compilation only when it ends, so a long one on a starved core would
	 * look like rest. Therefore this waits for the compilers, at most as long as the load
	 * ran. That also keeps them out of the next contestant's turn.
	 */
	double stop() throws InterruptedException {
		long end = this.clock.getAsLong();
		long nanos = end - this.start;
		List<Reading> after = this.compilers.read();
		while (after.stream().anyMatch(Reading::busy) && this.clock.getAsLong() - end < nanos) {
			Trial.pause(POLL_INTERVAL);
			after = this.compilers.read();
		}
		long busiest = 0;
		for (int i = 0; i < after.size(); i++) {
			Reading reading = after.get(i);
			long compiled = reading.total().minus(this.before.get(i).total()).toNanos();
			busiest = Math.max(busiest, reading.busy() ? nanos : compiled);
		}
		return 100.0 * busiest / nanos;
	}

	/**
	 * The compilers of one or several JVMs.
	 */
	interface Compilers {

		List<Reading> read() throws InterruptedException;

	}

	/**
	 * Work that goes on for a given time.
	 */
	interface Load {

		void run(Duration time) throws InterruptedException;

	}

	/**
	 * How a warm-up went.
	 *
	 * @param time how long it took
	 * @param rested whether the compilers rested in the end
	 */
	record WarmUp(Duration time, boolean rested) {

	}

}
