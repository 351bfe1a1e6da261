package io.distributedlock.health;

import java.lang.reflect.Proxy;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Supplier;

import io.distributedlock.InternalApi;
import io.distributedlock.boot3.Boot3;
import io.distributedlock.engine.LockTemplate;
import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.util.ClassUtils;

/**
 * Creates the health indicator for Spring Boot 3, whose types this library cannot be
 * compiled against.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Boot3HealthIndicator implements FactoryBean<Object>, AopInfrastructureBean {

	private static final PrintableLog logger = PrintableLog.of(Boot3HealthIndicator.class);

	private final Supplier<@Nullable LockTemplate> locks;

	/**
	 * Create a factory.
	 * @param locks returns the locks, or null if a test has replaced them by a mock
	 */
	public Boot3HealthIndicator(Supplier<@Nullable LockTemplate> locks) {
		this.locks = locks;
	}

	@Override
	public Class<?> getObjectType() {
		return type("HealthIndicator");
	}

	@Override
	public @Nullable Object getObject() {
		LockTemplate template = this.locks.get();
		if (template == null) {
			return null;
		}
		LockHealthCheck check = new LockHealthCheck(template);
		return Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] { getObjectType() },
				(proxy, method, arguments) -> switch (method.getName()) {
					case "health" -> health(check, true);
					case "getHealth" -> health(check, (Boolean) arguments[0]);
					case "equals" -> proxy == arguments[0];
					default -> method.invoke(check, arguments);
				});
	}

	private static Object health(LockHealthCheck check, boolean withDetails) throws ReflectiveOperationException {
		Map<String, Object> details = new LinkedHashMap<>();
		Throwable failure = check.run(details);
		if (failure != null) {
			logger.warn("No lock can be acquired: " + failure.getMessage(), failure);
			details.put("error", failure.toString());
		}
		Object builder = type("Health").getMethod((failure != null) ? "down" : "up").invoke(null);
		if (withDetails) {
			builder.getClass().getMethod("withDetails", Map.class).invoke(builder, details);
		}
		return builder.getClass().getMethod("build").invoke(builder);
	}

	private static Class<?> type(String name) {
		return ClassUtils.resolveClassName(Boot3.HEALTH + name, Boot3HealthIndicator.class.getClassLoader());
	}

}
