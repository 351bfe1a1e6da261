package io.distributedlock.internal;

import java.util.Set;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;

/**
 * Recognizes the threads that a shutdown would wait for in vain.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ThreadStacks {

	private static final Set<String> IDLE = Set.of("java.util.concurrent.ThreadPoolExecutor.getTask",
			"java.util.concurrent.ForkJoinPool.awaitWork",
			"io.distributedlock.internal.CompletionThreads$Worker.awaitWork");

	private ThreadStacks() {
	}

	/**
	 * Return whether a thread is in {@code System.exit}, which never returns.
	 * @param thread the thread
	 * @return whether it is
	 */
	public static boolean isExiting(Thread thread) {
		return methods(thread).anyMatch("java.lang.Shutdown.exit"::equals);
	}

	/**
	 * Return whether a thread of a pool is waiting for its next task.
	 * @param thread the thread
	 * @return whether it is
	 */
	public static boolean isIdle(Thread thread) {
		return methods(thread).anyMatch(IDLE::contains);
	}

	private static Stream<String> methods(Thread thread) {
		return Stream.of(thread.getStackTrace()).map((frame) -> frame.getClassName() + "." + frame.getMethodName());
	}

}
