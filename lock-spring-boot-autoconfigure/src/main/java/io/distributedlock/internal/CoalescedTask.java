package io.distributedlock.internal;

import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

import io.distributedlock.InternalApi;

/**
 * A task that runs once for all requests that arrive before it starts.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class CoalescedTask {

	private final Runnable task;

	private final Executor executor;

	private final AtomicBoolean planned = new AtomicBoolean();

	/**
	 * Create an instance.
	 * @param task the task
	 * @param executor runs it after a delay, in which further requests can arrive
	 */
	public CoalescedTask(Runnable task, Executor executor) {
		this.task = task;
		this.executor = executor;
	}

	public void request() {
		if (!this.planned.get() && this.planned.compareAndSet(false, true)) {
			try {
				this.executor.execute(() -> {
					// Reset first, because a request during the run needs another one
					this.planned.set(false);
					this.task.run();
				});
			}
			catch (RuntimeException | Error ex) {
				this.planned.set(false);
				throw ex;
			}
		}
	}

}
