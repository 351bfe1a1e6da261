package io.distributedlock.benchmarks.task;

import java.time.Duration;

import io.distributedlock.benchmarks.worker.Instance;
import io.distributedlock.benchmarks.worker.Task;

/**
 * Makes calls until the compiler has come to rest. Libraries differ widely in the amount
 * of code to compile, so a fixed time would be too short for some or wasted on others.
 *
 * @param loop the calls, and the longest time to make them
 */
public record WarmUp(CallLoop loop) implements Task<Boolean> {

	private static final Duration STEP = Duration.ofMillis(500);

	private static final int FEW_THREADS = 4;

	/**
	 * The compiler is at rest if it works for less than this in two steps.
	 */
	private static final long REST = Duration.ofMillis(50).toNanos();

	/**
	 * Warm up.
	 * @return whether the compiler has come to rest
	 */
	@Override
	public Boolean run(Instance instance) throws InterruptedException {
		Duration step = (this.loop.time().compareTo(STEP) < 0) ? this.loop.time() : STEP;
		long start = System.nanoTime();
		do {
			long before = CompilerTime.nanos();
			new CallLoop(this.loop.threads(), this.loop.keys(), step).run(instance);
			// Many threads leave the compiler little CPU
			new CallLoop(Math.min(this.loop.threads(), FEW_THREADS), this.loop.keys(), step).run(instance);
			if (CompilerTime.nanos() - before < REST) {
				return true;
			}
		}
		while (System.nanoTime() - start < this.loop.time().toNanos());
		return false;
	}

}
