package io.distributedlock;

import java.util.Set;
import java.util.function.BooleanSupplier;

import reactor.core.scheduler.Schedulers;

import org.springframework.util.ClassUtils;

/**
 * Recognizes the threads that must not block. The library needs its timers and the
 * threads of the store's client: if one of them waited for a lock, it would hold up its
 * own reply and the renewal of all leases. The threads that Project Reactor marks as
 * non-blocking must not block either.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class LockThreads {

	private static final Set<String> TIMERS = Set.of("distributed-lock-timer", "distributed-lock-redlock",
			"distributed-lock-timeouts");

	private static final boolean REACTOR_PRESENT = ClassUtils.isPresent("reactor.core.scheduler.Schedulers",
			LockThreads.class.getClassLoader());

	private static volatile BooleanSupplier ofClient = () -> false;

	private LockThreads() {
	}

	/**
	 * Set how to recognize the threads of the client, which is an optional dependency.
	 * @param isCurrent tells quickly whether the current thread is one of them
	 */
	public static void setClientThreads(BooleanSupplier isCurrent) {
		ofClient = isCurrent;
	}

	/**
	 * Return whether the locks need the current thread.
	 * @return true if it must not block
	 */
	public static boolean isCurrent() {
		return TIMERS.contains(Thread.currentThread().getName()) || ofClient.getAsBoolean();
	}

	/**
	 * Return whether the locks or Project Reactor need the current thread.
	 * @return true if it must not block
	 */
	public static boolean mustNotBlock() {
		return (REACTOR_PRESENT && Reactor.isCurrent()) || isCurrent();
	}

	/**
	 * Refuse a blocking call on a thread that must not block.
	 * @param key the key of the lock
	 * @param alternative a sentence that names the alternative
	 * @throws IllegalStateException if the current thread must not block
	 */
	public static void refuseToBlock(String key, String alternative) {
		if (mustNotBlock()) {
			String reason = isCurrent()
					? "the locks need it for replies and renewals. Move this callback or listener to another thread"
					: "it serves many callers (Project Reactor)";
			throw new IllegalStateException(
					"Lock '%s': thread '%s' must not block, as %s. %s".formatted(LockException.printable(key),
							LockException.printable(Thread.currentThread().getName()), reason, alternative));
		}
	}

	/**
	 * Loaded only if Reactor is present.
	 */
	private static final class Reactor {

		private static boolean isCurrent() {
			return Schedulers.isInNonBlockingThread();
		}

	}

}
