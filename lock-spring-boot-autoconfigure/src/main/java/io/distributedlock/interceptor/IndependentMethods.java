package io.distributedlock.interceptor;

import java.lang.reflect.Method;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

/**
 * Knows which locked methods suspend the transaction of their caller. Only an application
 * with transactions has such a bean.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
@FunctionalInterface
public interface IndependentMethods {

	/**
	 * Return whether the whole body of a method runs in a transaction of its own, or in
	 * none.
	 * @param method the method
	 * @param targetClass the class of its bean, if known
	 * @return false if it may run in the transaction of its caller
	 */
	boolean isIndependent(Method method, @Nullable Class<?> targetClass);

}
