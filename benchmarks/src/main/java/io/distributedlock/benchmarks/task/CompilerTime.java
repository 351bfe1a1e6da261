package io.distributedlock.benchmarks.task;

import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;

/**
 * The time for which the compilers of this JVM have been at work.
 */
final class CompilerTime {

	private CompilerTime() {
	}

	static long nanos() {
		return TimeUnit.MILLISECONDS.toNanos(ManagementFactory.getCompilationMXBean().getTotalCompilationTime());
	}

}
