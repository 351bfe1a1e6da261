package io.distributedlock.redis.internal;

import java.util.Collections;
import java.util.Set;
import java.util.WeakHashMap;

import io.distributedlock.InternalApi;
import io.distributedlock.LockThreads;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.EventExecutorGroup;
import io.netty.util.concurrent.FastThreadLocalThread;
import org.jspecify.annotations.Nullable;

/**
 * The threads of Lettuce that serve connections for locks, often shared with the
 * application. A whole group counts, as a connection moves to another thread of its group
 * when it reconnects.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class LettuceThreads {

	private static final Set<EventExecutorGroup> GROUPS = Collections.newSetFromMap(new WeakHashMap<>());

	private LettuceThreads() {
	}

	static void add(EventExecutorGroup group) {
		synchronized (GROUPS) {
			GROUPS.add(group);
		}
		LockThreads.setClientThreads(() -> current() != null);
	}

	/**
	 * Return the executor of the current thread.
	 * @return the executor, or null if this is none of these threads
	 */
	public static @Nullable EventExecutor current() {
		// Rule out the threads that are not Netty's first, so that ordinary callers do
		// not contend for the monitor
		if (!(Thread.currentThread() instanceof FastThreadLocalThread)) {
			return null;
		}
		synchronized (GROUPS) {
			for (EventExecutorGroup group : GROUPS) {
				for (EventExecutor executor : group) {
					if (executor.inEventLoop()) {
						return executor;
					}
				}
			}
		}
		return null;
	}

}
