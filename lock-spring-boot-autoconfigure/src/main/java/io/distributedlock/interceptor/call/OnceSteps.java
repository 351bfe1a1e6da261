package io.distributedlock.interceptor.call;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

import io.distributedlock.LockLease;
import io.distributedlock.LockLeases;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.LockThreads;
import io.distributedlock.LockedSection;
import io.distributedlock.ThreadBoundLease;
import io.distributedlock.internal.Futures;
import io.distributedlock.once.OnceCall;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.util.function.SingletonSupplier;

/**
 * The steps around one blocking call of a method with {@code onceFor}.
 */
final class OnceSteps extends LockInterceptor.Steps {

	private final OnceCall call;

	private final MethodInvocation invocation;

	private final Executor completions;

	private @Nullable Runnable endOfWatch;

	OnceSteps(SingletonSupplier<LockOperations> lockOperations, OnceCall call, MethodInvocation invocation,
			Executor completions) {
		super(lockOperations);
		this.call = call;
		this.invocation = invocation;
		this.completions = completions;
	}

	@Override
	List<LockLease> begin(LockedSection section, List<LockSpec> specs) {
		LockThreads.refuseToBlock(specs.get(0).key(), "Let the @DistributedLock method return a Mono or Flux.");
		await(this.call.peek());
		List<LockLease> leases = super.begin(section, specs);
		if (leases.isEmpty()) {
			return leases;
		}
		try {
			await(this.call.check(leases));
			this.endOfWatch = this.call.beginOnThread(this.invocation);
			return leases;
		}
		catch (Throwable ex) {
			// Discard the unused locks. A release would keep them until the transaction
			// of the duplicate has ended
			Futures.allOf(leases.stream().map(ThreadBoundLease::discardAsync)).join();
			throw ex;
		}
	}

	private static void await(CompletableFuture<?> step) {
		try {
			step.join();
		}
		catch (CompletionException ex) {
			if (ex.getCause() instanceof RuntimeException cause) {
				// Give the exception the stack trace of the caller, as it was created on
				// a thread of the store
				cause.fillInStackTrace();
				throw cause;
			}
			throw ex;
		}
	}

	@Override
	void end(List<LockLease> leases, @Nullable Object future, @Nullable Throwable failure) {
		try {
			endWatch();
			this.call.end(failure == null && JobCall.failureIn(future) == null).join();
		}
		finally {
			release(leases, failure);
		}
	}

	@Override
	void leaveThread() {
		endWatch();
		this.call.expectSuccess();
	}

	private void endWatch() {
		if (this.endOfWatch != null) {
			this.endOfWatch.run();
		}
	}

	@Override
	CompletionStage<?> endAsync(LockLeases leases, @Nullable Throwable failure) {
		CompletableFuture<Void> marked = Futures.attempt(() -> this.call.end(failure == null));
		return marked.handle((done, unexpected) -> leases)
			// The caller's stages must not run on a thread of the store
			.thenComposeAsync(LockLeases::releaseAsync, this.completions)
			.thenCompose((released) -> marked);
	}

}
