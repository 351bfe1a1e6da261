package io.distributedlock.overload;

import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

import io.distributedlock.LockException;
import io.distributedlock.internal.Warnings;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/**
 * Refuses the surplus callers of one web server: on their arrival, and in a review that
 * runs only while there is a {@link Crowd}. The review finds the callers that were
 * already waiting when refusals began, and those whose reply was still due.
 */
final class CrowdControl {

	static final Duration REVIEW_INTERVAL = Duration.ofMillis(100);

	private static final Log logger = LogFactory.getLog(ThreadGuard.class);

	private final ServerThreads threads;

	private final Crowd crowd;

	private final LongSupplier clock;

	private final Executor later;

	private final Runnable counter;

	private final Warnings warnings = new Warnings();

	/**
	 * Create an instance.
	 * @param later runs a task after the {@link #REVIEW_INTERVAL}
	 * @param counter is called for each refusal
	 */
	CrowdControl(ServerPool pool, LongSupplier clock, Executor later, Runnable counter) {
		this.threads = new ServerThreads(pool, clock);
		this.crowd = new Crowd(pool.size());
		this.clock = clock;
		this.later = later;
		this.counter = counter;
	}

	boolean appliesTo(Thread thread) {
		return this.threads.includes(thread);
	}

	/**
	 * Let a caller wait, or refuse it.
	 * @return false if it has entered before. Otherwise {@link #leave} must follow
	 */
	boolean enter(Caller caller) {
		if (this.crowd.contains(caller)) {
			return false;
		}
		long now = this.clock.getAsLong();
		if (this.crowd.add(caller, now)) {
			this.later.execute(this::review);
		}
		if (this.crowd.surplus(now, false).contains(caller)) {
			refuse(caller, now);
		}
		return true;
	}

	void leave(Caller caller) {
		this.crowd.remove(caller);
	}

	private void review() {
		long now = this.clock.getAsLong();
		if (this.crowd.review(now)) {
			this.later.execute(this::review);
			this.crowd.surplus(now, this.threads.isBackedUp()).forEach((caller) -> refuse(caller, now));
		}
	}

	private void refuse(Caller caller, long now) {
		if (!caller.refuse(this.crowd.isUrgent(now))) {
			return;
		}
		this.counter.run();
		if (this.crowd.refused(now)) {
			this.warnings.warn(logger,
					("Waiters crowd the %d threads of the web server, so surplus callers are refused until that is over. "
							+ "The first one wanted lock '%s'. Look for a hot key or an outage of the store. "
							+ "'distributed-lock.web.thread-guard=false' lets all callers wait.")
						.formatted(this.threads.size(), LockException.printable(caller.key())),
					"crowd");
		}
	}

}
