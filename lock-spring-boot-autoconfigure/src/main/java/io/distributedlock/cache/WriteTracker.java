package io.distributedlock.cache;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;

import org.jspecify.annotations.Nullable;

import org.springframework.aop.support.AopUtils;

/**
 * Passes the background writes of Spring Data's cache writer to {@link CacheWrites}.
 * <p>
 * The writer discards the futures of its writes, and offers no way to copy its settings.
 * So the tracker goes between the writer and the private part that creates the futures.
 */
final class WriteTracker implements InvocationHandler {

	static final String WRITER = "org.springframework.data.redis.cache.DefaultRedisCacheWriter";

	private static final String FIELD = "asyncCacheWriter";

	private final Object target;

	private final Object redis;

	private final CacheWrites writes;

	/**
	 * Create an instance.
	 * @param target the part of the writer that creates the futures
	 * @param redis the connection factory of the writer, which other writers may share
	 * @param writes gets the futures
	 */
	WriteTracker(Object target, Object redis, CacheWrites writes) {
		this.target = target;
		this.redis = redis;
		this.writes = writes;
	}

	/**
	 * Track a writer of the class {@link #WRITER}, unless it is tracked already.
	 */
	static void install(Object writer, CacheWrites writes) throws ReflectiveOperationException {
		Field field = writer.getClass().getDeclaredField(FIELD);
		field.setAccessible(true);
		Object target = field.get(writer);
		if (Proxy.isProxyClass(target.getClass()) && Proxy.getInvocationHandler(target) instanceof WriteTracker tracker
				&& tracker.writes == writes) {
			return;
		}
		Field factory = writer.getClass().getDeclaredField("connectionFactory");
		factory.setAccessible(true);
		Class<?> type = field.getType();
		field.set(writer, Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] { type },
				new WriteTracker(target, factory.get(writer), writes)));
	}

	@Override
	public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
		Object result = AopUtils.invokeJoinpointUsingReflection(this.target, method, arguments);
		if (result instanceof CompletableFuture<?> reply && !method.getName().equals("retrieve")) {
			this.writes.add(this.redis, String.valueOf(arguments[0]), reply);
		}
		return result;
	}

}
