package io.distributedlock.benchmarks.task;

import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;

/**
 * Kinds of threads.
 */
public enum ThreadKind {

	/**
	 * Threads of the operating system.
	 */
	PLATFORM,

	/**
	 * Virtual threads.
	 */
	VIRTUAL;

	ThreadFactory factory() {
		return (this != VIRTUAL) ? Executors.defaultThreadFactory() : Thread.ofVirtual().factory();
	}

}
