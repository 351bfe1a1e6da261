package io.distributedlock.once;

import io.distributedlock.InternalApi;
import org.aopalliance.intercept.MethodInvocation;

/**
 * Tells a blocking call how its transactions end.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
@FunctionalInterface
public interface CommitWatch {

	/**
	 * The watch of an application without transactions.
	 */
	CommitWatch NONE = (invocation, call) -> () -> {
	};

	/**
	 * Begin to watch the transactions of the current thread.
	 * @param invocation the method that is about to run
	 * @param call is told about the transactions
	 * @return must be run on this thread when the method has returned or thrown
	 */
	Runnable watch(MethodInvocation invocation, OnceCall call);

}
