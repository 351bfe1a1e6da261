package io.distributedlock.contract;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;
import java.util.stream.Stream;

import io.distributedlock.LockStoreException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.store.LeaseRequest;
import io.distributedlock.store.LockStore;
import org.jspecify.annotations.Nullable;

import org.springframework.util.ReflectionUtils;

/**
 * Lets the requests to a store fail. Every method that returns a stage is a request, so a
 * new method of the store needs no change here.
 */
public final class FailingRequests {

	private final LockStore target;

	private final Queue<Runnable> late = new ConcurrentLinkedQueue<>();

	private volatile Function<Request, Fault> plan = (request) -> Fault.NONE;

	public FailingRequests(LockStore target) {
		this.target = target;
	}

	/**
	 * Return the store whose requests fail.
	 */
	public LockStore store() {
		return (LockStore) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] { LockStore.class },
				(proxy, method, arguments) -> invoke(method, (arguments != null) ? arguments : new Object[0]));
	}

	public void follow(Function<Request, Fault> plan) {
		this.plan = plan;
	}

	public void deliverLateRequests() {
		for (Runnable request = this.late.poll(); request != null; request = this.late.poll()) {
			request.run();
		}
	}

	private @Nullable Object invoke(Method method, Object[] arguments) {
		if (method.getReturnType() != CompletionStage.class || method.getName().equals("start")) {
			return send(method, arguments);
		}
		List<String> keys = Arrays.stream(arguments).limit(1).flatMap(FailingRequests::keys).toList();
		LockStoreException lost = new LockStoreUnavailableException("The connection was reset.", null);
		return switch (this.plan.apply(new Request(method.getName(), keys))) {
			case NONE -> send(method, arguments);
			case THROWN -> throw lost;
			case REQUEST_LOST -> CompletableFuture.failedStage(lost);
			case REPLY_LOST -> ((CompletionStage<?>) send(method, arguments))
				.thenCompose((reply) -> CompletableFuture.failedStage(lost));
			case LATE -> {
				this.late.add(() -> send(method, arguments));
				yield CompletableFuture.failedStage(lost);
			}
			case SILENT -> new CompletableFuture<>();
			case REFUSED -> CompletableFuture.failedStage(new LockStoreException("NOPERM", null));
		};
	}

	private @Nullable Object send(Method method, Object[] arguments) {
		return ReflectionUtils.invokeMethod(method, this.target, arguments);
	}

	private static Stream<String> keys(@Nullable Object argument) {
		if (argument instanceof List<?> list) {
			return list.stream().flatMap(FailingRequests::keys);
		}
		if (argument instanceof LeaseRequest request) {
			return Stream.of(request.key());
		}
		return (argument instanceof String key) ? Stream.of(key) : Stream.empty();
	}

	/**
	 * A request to the store.
	 *
	 * @param method the name of the store's method
	 * @param keys the keys in its first argument
	 */
	public record Request(String method, List<String> keys) {

	}

	/**
	 * What happens to a request.
	 */
	public enum Fault {

		NONE,

		/**
		 * The store throws its exception instead of returning a stage.
		 */
		THROWN,

		REQUEST_LOST,

		REPLY_LOST,

		/**
		 * It fails, but takes effect with {@link FailingRequests#deliverLateRequests()}.
		 */
		LATE,

		/**
		 * It has no effect, and gets no reply.
		 */
		SILENT,

		REFUSED

	}

}
