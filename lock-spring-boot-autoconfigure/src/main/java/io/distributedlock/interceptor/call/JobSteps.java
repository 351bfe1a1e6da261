package io.distributedlock.interceptor.call;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

import io.distributedlock.LockException;
import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockedSection;
import io.distributedlock.job.JobRegistry;
import io.distributedlock.job.JobRun;
import org.jspecify.annotations.Nullable;

import org.springframework.util.function.SingletonSupplier;

/**
 * The steps around one run of a job that has a record: the run claims its due time when
 * it has its locks, and records its end before it releases them.
 */
final class JobSteps extends LockInterceptor.Steps {

	private final JobRun run;

	private final Executor completions;

	JobSteps(SingletonSupplier<LockOperations> lockOperations, JobRun run, Executor completions) {
		super(lockOperations);
		this.run = run;
		this.completions = completions;
	}

	@Override
	List<LockLease> begin(LockedSection section, List<LockSpec> specs) {
		JobRegistry.await(this.run.prepare());
		List<LockLease> leases = super.begin(section, specs);
		try {
			JobRegistry.await(this.run.claim(leases));
			return leases;
		}
		catch (Throwable ex) {
			release(leases, ex);
			throw ex;
		}
	}

	@Override
	LockException reasonToReport(LockException reason) throws Throwable {
		Throwable earlier = this.run.earlierFailure();
		if (earlier != null) {
			throw earlier;
		}
		return this.run.reasonToReport(reason);
	}

	@Override
	void end(List<LockLease> leases, @Nullable Object future, @Nullable Throwable failure) {
		Throwable outcome = (failure != null) ? failure : JobCall.failureIn(future);
		try {
			JobRegistry.await(this.run.finish(outcome));
		}
		finally {
			release(leases, outcome);
		}
		JobRegistry.await(this.run.released());
	}

	/**
	 * Record the end of the run, and then release the locks, even if the record fails.
	 */
	@Override
	CompletionStage<?> endAsync(LockLeases leases, @Nullable Throwable failure) {
		return CompletableFuture.completedFuture(this.run)
			.thenCompose((started) -> started.finish(failure))
			.handle((recorded, unexpected) -> leases)
			.thenCompose(LockLeases::releaseAsync)
			.handle((released, unexpected) -> this.run)
			.thenCompose(JobRun::released)
			// The caller's stages must not run on a thread of the store
			.handleAsync((idle, unexpected) -> this.run, this.completions);
	}

}
