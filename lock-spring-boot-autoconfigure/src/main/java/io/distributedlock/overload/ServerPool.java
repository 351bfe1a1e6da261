package io.distributedlock.overload;

import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.Executor;

import org.jspecify.annotations.Nullable;

import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The thread pool of an embedded web server.
 * <p>
 * The pool is read from the running server, because a customizer can change what the
 * properties say. Its public getters are called by name: the servers are optional, and
 * their types have different packages in Spring Boot 3 and 4.
 *
 * @param executor runs the requests
 * @param size the highest number of threads
 */
record ServerPool(Executor executor, int size) {

	/**
	 * The getters that lead from the web server to its pool, in Tomcat, Jetty and
	 * Undertow.
	 */
	private static final List<String> POOLS = List.of("getTomcat.getConnector.getProtocolHandler.getExecutor",
			"getServer.getThreadPool", "getUndertow.getWorker");

	private static final List<String> SIZES = List.of("getMaximumPoolSize", "getMaxThreads",
			"getMXBean.getMaxWorkerPoolSize");

	/**
	 * Find the pool of an application.
	 * @param context the application context
	 * @return the pool, or null if there is no embedded server with a bounded pool
	 */
	static @Nullable ServerPool of(Object context) {
		return (find(call(context, "getWebServer"), POOLS) instanceof Executor executor
				&& find(executor, SIZES) instanceof Integer size && size > 0) ? new ServerPool(executor, size) : null;
	}

	private static @Nullable Object find(@Nullable Object start, List<String> paths) {
		for (String path : paths) {
			Object found = start;
			for (String getter : path.split("\\.", -1)) {
				found = call(found, getter);
			}
			if (found != null) {
				return found;
			}
		}
		return null;
	}

	private static @Nullable Object call(@Nullable Object target, String getter) {
		if (target == null) {
			return null;
		}
		Method method = ClassUtils.getMethodIfAvailable(target.getClass(), getter, new Class<?>[0]);
		return (method != null) ? ReflectionUtils
			.invokeMethod(ClassUtils.getPubliclyAccessibleMethodIfPossible(method, target.getClass()), target) : null;
	}

}
