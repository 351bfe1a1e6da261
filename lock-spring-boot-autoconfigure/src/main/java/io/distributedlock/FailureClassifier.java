package io.distributedlock;

import java.util.Objects;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

/**
 * Decides whether a listener's failure is worth another delivery.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class FailureClassifier {

	/**
	 * Causes can form a cycle.
	 */
	private static final int MAX_CAUSES = 100;

	private FailureClassifier() {
	}

	static boolean needsRedelivery(@Nullable Throwable failure) {
		return causes(failure).anyMatch((cause) -> switch (cause) {
			case DuplicateCallException _ -> false;
			case LockNotAcquiredException _, LockStoreException _, LockLostException _ -> true;
			case LockClosedException _, LockInterruptedException _ -> true;
			default -> false;
		});
	}

	/**
	 * Return whether a listener has not got a lock, and should try until it does. Nobody
	 * has asked for these retries, so they cover less than
	 * {@link LockException#needsRedelivery}. After a lost lock, the listener has run, and
	 * it may always exceed its {@code maxHold}. A throttled call would run late, and its
	 * consumer might never catch up.
	 * @param failure the listener's exception
	 * @return whether to retry without limit
	 */
	public static boolean isMissingLock(Throwable failure) {
		return needsRedelivery(failure) && causes(failure).noneMatch((cause) -> cause instanceof LockLostException
				|| (cause instanceof LockNotAcquiredException busy && busy.throttled));
	}

	/**
	 * Note in a new exception whether its lock is meant to turn calls away, as one with a
	 * {@code minHold} is.
	 * @param busy the exception
	 * @param spec what the caller has asked for
	 * @return the same exception
	 */
	public static LockNotAcquiredException classified(LockNotAcquiredException busy, LockSpec spec) {
		busy.throttled = spec.minHold() != null && !spec.isMark();
		return busy;
	}

	/**
	 * Return an exception and its causes.
	 * @param failure the exception, or null
	 * @return the exceptions, the outermost first
	 */
	public static Stream<Throwable> causes(@Nullable Throwable failure) {
		return Stream.iterate(failure, Objects::nonNull, Throwable::getCause).limit(MAX_CAUSES);
	}

}
