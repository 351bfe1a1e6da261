package io.distributedlock;

import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;

import org.jspecify.annotations.Nullable;

/**
 * The steps of a call whose outcome is stored: a run of a job, or a call with
 * {@code onceFor}. The interceptor takes them in this order, for a thread or for a
 * subscription:
 * <ol>
 * <li>{@link #prepare}, then acquire the locks;
 * <li>{@link #claim}, then run the method;
 * <li>{@link #finish} or {@link #cancelled}, then release the locks;
 * <li>{@link #released}.
 * </ol>
 * The first two refuse the call by failing with a {@link LockException}. No step blocks.
 * Each ends within a time limit, and may do so on a thread of the store.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface CallSteps {

	CompletableFuture<?> prepare();

	CompletableFuture<?> claim(List<LockLease> leases);

	CompletableFuture<?> finish(@Nullable Throwable exception);

	default CompletableFuture<?> cancelled() {
		return finish(new CancellationException());
	}

	default CompletableFuture<?> released() {
		return CompletableFuture.completedFuture(null);
	}

	/**
	 * Note that the method does not run.
	 * @param reason why it does not
	 * @return the reason to handle as the annotation says
	 * @throws Throwable an exception that the caller must get instead
	 */
	default LockException refused(LockException reason) throws Throwable {
		return reason;
	}

}
