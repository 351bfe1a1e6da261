package io.distributedlock.overload;

import java.util.concurrent.atomic.LongAdder;

import io.distributedlock.InternalApi;
import io.distributedlock.internal.LockTimer;
import io.distributedlock.watch.LockView;
import io.distributedlock.watch.WaitWatcher;
import io.distributedlock.watch.Waiting;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

import org.springframework.context.ApplicationContext;

/**
 * Refuses surplus callers once waiters have crowded the threads of the web server for one
 * wait time. {@link Crowd} has the rule. One guard serves all locks of an application, as
 * they share the threads.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ThreadGuard {

	private static final Log logger = LogFactory.getLog(ThreadGuard.class);

	private static final String REASON = "waiters crowd the threads of the web server ('distributed-lock.web.thread-guard')";

	private final LongAdder refusals = new LongAdder();

	private volatile @Nullable CrowdControl control;

	/**
	 * Protect the web server of an application, instead of any earlier one.
	 * @param context the application context, whose server has started
	 * @return false if there is no embedded server with a bounded pool
	 */
	public boolean protect(ApplicationContext context) {
		try {
			ServerPool pool = ServerPool.of(context);
			this.control = (pool != null)
					? new CrowdControl(pool, System::nanoTime,
							LockTimer.SHARED.after(CrowdControl.REVIEW_INTERVAL.toNanos()), this.refusals::increment)
					: null;
		}
		catch (RuntimeException | LinkageError ex) {
			logger.warn("The thread guard is off, as the thread pool of the web server cannot be read. "
					+ "Limit waiters with 'distributed-lock.max-waiters' instead.", ex);
		}
		return this.control != null;
	}

	/**
	 * Create the watcher for one run of an engine.
	 * @param view the engine
	 * @return the watcher
	 */
	public WaitWatcher watch(LockView view) {
		return new WaitWatcher() {

			@Override
			public long look(Waiting waiting) {
				admit(new WaitingRequest(waiting, view));
				return NEVER;
			}

		};
	}

	private void admit(WaitingRequest request) {
		CrowdControl current = this.control;
		if (current != null && current.appliesTo(Thread.currentThread()) && current.enter(request)) {
			request.waiting().whenEnded(() -> current.leave(request));
		}
	}

	/**
	 * Return how many callers were refused.
	 * @return the number since the start of the application
	 */
	public long refusals() {
		return this.refusals.sum();
	}

	private record WaitingRequest(Waiting waiting, LockView view) implements Caller {

		@Override
		public String key() {
			return this.waiting.key();
		}

		@Override
		public long startedAt() {
			return this.waiting.startedAt();
		}

		@Override
		public long waitTime() {
			return this.waiting.remaining(startedAt());
		}

		@Override
		public boolean refuse(boolean urgent) {
			return this.view.refuse(this.waiting, REASON, urgent);
		}

	}

}
