package io.distributedlock.benchmarks.task;

import java.io.Serializable;
import java.lang.management.ManagementFactory;
import java.time.Duration;

import javax.management.JMException;
import javax.management.ObjectName;

import io.distributedlock.benchmarks.worker.Instance;
import io.distributedlock.benchmarks.worker.Task;

/**
 * Reads what the JIT compiler of the JVM has done, and whether it has work left.
 */
public record ReadCompiler() implements Task<ReadCompiler.Reading> {

	@Override
	public Reading run(Instance instance) throws JMException {
		// In this order, a compilation that ends in between is not missed
		boolean busy = listsMethods(queue());
		return new Reading(Duration.ofMillis(ManagementFactory.getCompilationMXBean().getTotalCompilationTime()), busy);
	}

	/**
	 * Return the output of {@code jcmd Compiler.queue}, which lists both running and
	 * queued compilations.
	 */
	static String queue() throws JMException {
		return (String) ManagementFactory.getPlatformMBeanServer()
			.invoke(new ObjectName("com.sun.management:type=DiagnosticCommand"), "compilerQueue", null, null);
	}

	static boolean listsMethods(String queue) {
		return queue.contains("::");
	}

	/**
	 * The state of a compiler.
	 *
	 * @param total the duration of all compilations that have ended
	 * @param busy whether a compilation is running or queued
	 */
	public record Reading(Duration total, boolean busy) implements Serializable {

	}

}
