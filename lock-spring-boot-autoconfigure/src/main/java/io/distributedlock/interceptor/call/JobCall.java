package io.distributedlock.interceptor.call;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Consumer;

import io.distributedlock.LockSpec;
import io.distributedlock.internal.FutureWaits;
import io.distributedlock.job.ActiveCalls;
import io.distributedlock.job.Firing;
import io.distributedlock.job.JobDefinition;
import io.distributedlock.job.JobRegistry;
import io.distributedlock.job.JobRun;
import org.jspecify.annotations.Nullable;

/**
 * A call of a scheduled job.
 *
 * @param call the call, with the locks to acquire
 * @param run its steps, or null if there is no record and a {@code minHold} stands in for
 * it
 */
record JobCall(LockedCall call, @Nullable JobRun run) {

	static JobCall of(LockedCall call, @Nullable JobRegistry jobs, Firing firing) {
		// A job has a record only if the call has one job lock, because a record belongs
		// to one exclusive lock
		boolean single = call.definitions().stream().filter((definition) -> definition.job() != null).count() == 1;
		List<LockSpec> specs = new ArrayList<>(call.specs());
		JobRun run = null;
		Runnable onSkip = call.onSkip();
		for (int i = 0; i < specs.size(); i++) {
			JobDefinition job = call.definitions().get(i).job();
			if (job != null) {
				LockSpec spec = specs.get(i);
				run = (jobs != null) ? jobs.begin(job, spec, firing, call.method().onStoreFailure(), single) : null;
				specs.set(i, (run != null) ? run.spec() : job.withHold(spec, firing));
				onSkip = (jobs != null) ? () -> jobs.manualInvocations().skipped(spec, firing) : onSkip;
			}
		}
		return new JobCall(new LockedCall(call.method(), specs, call.definitions(), onSkip), run);
	}

	/**
	 * Warn if this call hangs, and hold back the job's retries and starts until it ends.
	 * @see ActiveCalls#add
	 */
	Consumer<@Nullable Object> watch(@Nullable JobRegistry jobs, Firing firing, @Nullable Thread thread) {
		for (int i = 0; jobs != null && i < this.call.specs().size(); i++) {
			JobDefinition job = this.call.definitions().get(i).job();
			if (job != null) {
				return jobs.activeCalls().add(job, this.call.specs().get(i), firing, this.run, thread);
			}
		}
		return (result) -> {
		};
	}

	/**
	 * Return the exception with which the future of an {@code @Async} job has ended, if
	 * any.
	 */
	static @Nullable Throwable failureIn(@Nullable Object result) {
		try {
			if (result instanceof Future<?> future && future.isDone()) {
				FutureWaits.get(future);
			}
			return null;
		}
		catch (ExecutionException ex) {
			return ex.getCause();
		}
		catch (CancellationException ex) {
			return ex;
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			return ex;
		}
	}

}
