package io.distributedlock.autoconfigure;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

import io.distributedlock.DuplicateCallException;
import io.distributedlock.LockException;
import io.distributedlock.LockNotAcquiredException;
import io.distributedlock.LockStoreUnavailableException;
import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.annotation.OrderUtils;
import org.springframework.stereotype.Controller;
import org.springframework.util.ClassUtils;
import org.springframework.web.bind.annotation.ControllerAdvice;
import org.springframework.web.method.ControllerAdviceBean;
import org.springframework.web.method.annotation.ExceptionHandlerMethodResolver;

/**
 * Warns at startup of a handler for all exceptions that hides the {@link BusyLockAdvice}.
 * Spring takes the first class with a matching handler, even if a later class has a
 * closer match. Ordering our advice first is no remedy, because it would then hide the
 * application's own handlers for locks.
 */
final class CatchAllHandlerCheck implements SmartInitializingSingleton, AopInfrastructureBean {

	private static final PrintableLog logger = PrintableLog.of(CatchAllHandlerCheck.class);

	private static final List<Class<? extends LockException>> EXCEPTIONS = List.of(LockNotAcquiredException.class,
			DuplicateCallException.class, LockStoreUnavailableException.class);

	private final ConfigurableListableBeanFactory beans;

	CatchAllHandlerCheck(ConfigurableListableBeanFactory beans) {
		this.beans = beans;
	}

	@Override
	public void afterSingletonsInstantiated() {
		try {
			findCatchAllHandlers().forEach(CatchAllHandlerCheck::warn);
		}
		catch (RuntimeException | LinkageError ex) {
			// Spring reads a controller's handlers only when it throws, so an application
			// with invalid ones must still start
			logger.debug("Could not check the exception handlers", ex);
		}
	}

	/**
	 * Return each catch-all handler with the names of our exceptions that it gets.
	 */
	private Map<Method, Set<String>> findCatchAllHandlers() {
		List<ControllerAdviceBean> advice = adviceInOrder();
		Map<Class<?>, ExceptionHandlerMethodResolver> cache = new HashMap<>();
		Map<Method, Set<String>> found = new LinkedHashMap<>();
		for (Class<?> controller : controllers()) {
			List<ExceptionHandlerMethodResolver> resolvers = classesWithHandlers(controller, advice).stream()
				.map((type) -> cache.computeIfAbsent(type, ExceptionHandlerMethodResolver::new))
				.toList();
			for (Class<? extends LockException> exception : EXCEPTIONS) {
				Method handler = catchAllThatGets(exception, resolvers);
				if (handler != null) {
					found.computeIfAbsent(handler, (key) -> new LinkedHashSet<>()).add(exception.getSimpleName());
				}
			}
		}
		return found;
	}

	/**
	 * Spring's own search would create lazy advice beans in order to sort them.
	 */
	private List<ControllerAdviceBean> adviceInOrder() {
		return beansWith(ControllerAdvice.class).entrySet()
			.stream()
			.sorted(Comparator.comparingInt((advice) -> orderOf(advice.getKey())))
			.map((advice) -> new ControllerAdviceBean(advice.getKey(), this.beans, advice.getValue()))
			.toList();
	}

	private int orderOf(String name) {
		if (this.beans.getSingleton(name) instanceof Ordered ordered) {
			return ordered.getOrder();
		}
		Order order = this.beans.findAnnotationOnBean(name, Order.class, false);
		Class<?> type = Objects.requireNonNullElse(this.beans.getType(name, false), Object.class);
		return (order != null) ? order.value() : OrderUtils.getOrder(type, Ordered.LOWEST_PRECEDENCE);
	}

	private <A extends Annotation> Map<String, A> beansWith(Class<A> type) {
		Map<String, A> found = new LinkedHashMap<>();
		for (String name : this.beans.getBeanNamesForType(Object.class, true, false)) {
			A annotation = this.beans.findAnnotationOnBean(name, type, false);
			if (annotation != null) {
				found.put(name, annotation);
			}
		}
		return found;
	}

	/**
	 * Return the application's controllers. If it has none, {@code Object} stands for its
	 * functional endpoints, to which only unrestricted advice applies.
	 */
	private List<Class<?>> controllers() {
		List<Class<?>> controllers = new ArrayList<>();
		for (String name : beansWith(Controller.class).keySet()) {
			Class<?> type = this.beans.getType(name, false);
			if (type != null && !type.getName().startsWith("org.springframework.")) {
				controllers.add(ClassUtils.getUserClass(type));
			}
		}
		return controllers.isEmpty() ? List.of(Object.class) : controllers;
	}

	/**
	 * Return the classes in which Spring looks for a handler, in its order.
	 */
	private static List<Class<?>> classesWithHandlers(Class<?> controller, List<ControllerAdviceBean> advice) {
		List<Class<?>> classes = new ArrayList<>();
		classes.add(controller);
		for (ControllerAdviceBean each : advice) {
			Class<?> type = each.getBeanType();
			if (type != null && each.isApplicableToBeanType(controller)) {
				classes.add(type);
			}
		}
		return classes;
	}

	private static @Nullable Method catchAllThatGets(Class<? extends LockException> exception,
			List<ExceptionHandlerMethodResolver> resolvers) {
		for (ExceptionHandlerMethodResolver resolver : resolvers) {
			Method handler = resolver.resolveMethodByExceptionType(exception);
			if (handler != null) {
				return handler.equals(resolver.resolveMethodByExceptionType(RuntimeException.class)) ? handler : null;
			}
		}
		return null;
	}

	private static void warn(Method handler, Set<String> exceptions) {
		logger
			.warn(("'distributed-lock.web.busy-status' has no effect where the catch-all @ExceptionHandler %s applies, "
					+ "because Spring asks that handler first. Add a handler to its class for each of these exceptions: %s. "
					+ "See \"The HTTP status\" in docs/overload.md for suitable responses.")
				.formatted(ClassUtils.getQualifiedMethodName(handler), String.join(", ", exceptions)));
	}

}
