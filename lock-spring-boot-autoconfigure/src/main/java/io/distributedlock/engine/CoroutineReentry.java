package io.distributedlock.engine;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

import io.distributedlock.LockedSection.Origin;
import io.distributedlock.internal.PrintableLog;

import org.springframework.util.ClassUtils;

/**
 * Warns once if a Kotlin coroutine re-enters a lease that a caller releases on its own.
 * That caller may be another coroutine, which has suspended and left its thread to this
 * one. It may also be the same coroutine, so the re-entry is allowed.
 */
final class CoroutineReentry {

	private static final PrintableLog logger = PrintableLog.of(CoroutineReentry.class);

	private static final boolean COROUTINES_PRESENT = ClassUtils.isPresent("kotlinx.coroutines.Job",
			CoroutineReentry.class.getClassLoader());

	private static final int ALWAYS_SAMPLED = 1000;

	/**
	 * A prime, so that the samples do not always hit the same step of a loop.
	 */
	private static final int SAMPLE_INTERVAL = 101;

	private final AtomicLong reentries = new AtomicLong();

	private final AtomicBoolean warned = new AtomicBoolean();

	/**
	 * Check a lease that the current thread has just re-entered while it was in use.
	 */
	void check(HeldLease lease) {
		// An annotated method and the action of execute cannot suspend while their lock
		// belongs to a thread
		if (lease.origin() != Origin.SCOPED && COROUTINES_PRESENT && !this.warned.get() && isSampled()
				&& isInCoroutine() && this.warned.compareAndSet(false, true)) {
			logger.warn(("A coroutine has re-entered lock '%s', which belongs to its thread '%s'. If the code that "
					+ "acquired the lock is suspended, two coroutines now run under it at the same time. Use "
					+ "executeAndAwait instead of acquire in a coroutine, or withLock if the code never suspends. "
					+ "This is reported once.")
				.formatted(lease.key(), Thread.currentThread().getName()));
		}
	}

	/**
	 * Reading the stack takes far longer than a re-entry, so an application that
	 * re-enters often pays for it only now and then.
	 */
	private boolean isSampled() {
		long count = this.reentries.incrementAndGet();
		return count <= ALWAYS_SAMPLED || count % SAMPLE_INTERVAL == 0;
	}

	private static boolean isInCoroutine() {
		return StackWalker.getInstance()
			.walk((frames) -> frames.map(StackWalker.StackFrame::getClassName)
				.anyMatch((name) -> name.startsWith("kotlin.coroutines.") || name.startsWith("kotlinx.coroutines.")));
	}

}
