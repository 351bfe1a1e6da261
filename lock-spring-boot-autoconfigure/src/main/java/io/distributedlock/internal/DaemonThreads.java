package io.distributedlock.internal;

import io.distributedlock.InternalApi;

/**
 * Creates the threads of the library, none of which may keep the JVM from ending.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class DaemonThreads {

	private DaemonThreads() {
	}

	/**
	 * Create a thread, without starting it.
	 * @param name the name of the thread
	 * @param task what it runs
	 * @return the thread
	 */
	public static Thread create(String name, Runnable task) {
		Thread thread = new Thread(task, name);
		thread.setDaemon(true);
		return thread;
	}

}
