package io.distributedlock.interceptor;

import java.lang.reflect.Method;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;

/**
 * Knows which locked methods suspend the transaction of their caller, and which advisors
 * begin one. Only an application with transactions has such a bean.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public interface MethodTransactions {

	/**
	 * Return whether the whole body of a method runs in a transaction of its own, or in
	 * none.
	 * @param method the method
	 * @param targetClass the class of its bean, if known
	 * @return false if it may run in the transaction of its caller
	 */
	boolean isIndependent(Method method, @Nullable Class<?> targetClass);

	/**
	 * Return whether an advisor begins a transaction for a method whose caller has none.
	 * @param advisor an advisor of the method's bean
	 * @param method the method
	 * @param targetClass the class of its bean
	 * @param writing whether to ignore a read-only transaction
	 * @return false if it begins none, or is not one of Spring's transaction advisors
	 */
	boolean beginsTransaction(Advisor advisor, Method method, Class<?> targetClass, boolean writing);

}
