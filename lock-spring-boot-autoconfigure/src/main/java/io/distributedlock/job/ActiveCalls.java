package io.distributedlock.job;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

import io.distributedlock.InternalApi;
import io.distributedlock.LockSpec;
import io.distributedlock.internal.ReleasingFuture;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the calls of jobs that are in progress on this instance. Retries and starts ask
 * here whether a job is at work, because a run that hangs may have lost its lock.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ActiveCalls {

	private final Map<Object, String> keysOfCalls = new ConcurrentHashMap<>();

	private final HungRuns hungRuns;

	ActiveCalls(HungRuns hungRuns) {
		this.hungRuns = hungRuns;
	}

	/**
	 * Track a call of a job until it ends, and have {@link HungRuns} watch it meanwhile.
	 * @param job the job
	 * @param spec its lock
	 * @param firing the cause of the call
	 * @param run its steps, or null if the job has no record
	 * @param thread the thread that runs it, or null for a publisher
	 * @return must be given the result of the call, or null, when the thread leaves it or
	 * the publisher ends
	 */
	public Consumer<@Nullable Object> add(JobDefinition job, LockSpec spec, Firing firing, @Nullable JobRun run,
			@Nullable Thread thread) {
		AtomicReference<@Nullable Thread> current = new AtomicReference<>(thread);
		Runnable endOfWatch = this.hungRuns.watch(job, spec, firing, run, current);
		Object call = new Object();
		this.keysOfCalls.put(call, spec.key());
		return (result) -> {
			current.set(null);
			CompletionStage<?> work = (result instanceof ReleasingFuture<?> future) ? future
					: CompletableFuture.completedFuture(call);
			work.whenComplete((value, failure) -> {
				this.keysOfCalls.remove(call);
				endOfWatch.run();
			});
		};
	}

	/**
	 * Return whether a job is at work on this instance, with or without its lock.
	 * @param tasks its schedules
	 */
	boolean isWorking(String key, List<? extends PlannedTask> tasks) {
		// Between the calls of a @Retryable, only the task shows that the run goes on
		return this.keysOfCalls.containsValue(key) || tasks.stream().anyMatch((task) -> task.code().isStarted());
	}

}
