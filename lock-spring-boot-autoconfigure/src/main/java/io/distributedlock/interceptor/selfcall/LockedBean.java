package io.distributedlock.interceptor.selfcall;

import java.lang.reflect.Method;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;

import io.distributedlock.InternalApi;
import io.distributedlock.interceptor.call.LockDefinition;

/**
 * The class of a bean that has locked methods.
 *
 * @param type the class
 * @param subclassed whether its proxy is a subclass
 * @param locks returns the locks that the proxy takes for a method
 * @param calledByContainer whether the container calls a method without the proxy
 * @param annotations returns the names of the lock annotations of a method, as they were
 * written
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record LockedBean(Class<?> type, boolean subclassed, Function<Method, List<LockDefinition>> locks,
		Predicate<Method> calledByContainer, Function<Method, String> annotations) {
}
