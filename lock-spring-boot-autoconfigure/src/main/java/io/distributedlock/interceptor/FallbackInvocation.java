package io.distributedlock.interceptor;

import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Method;
import java.util.stream.Stream;

import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.support.AopUtils;

/**
 * A call of a fallback that has {@code @Transactional}. It gets the transaction advice of
 * its bean, and no other advice. Through the whole proxy, a fallback could be cached,
 * retried or run on another thread.
 */
final class FallbackInvocation implements MethodInvocation {

	// By name, because Spring's transactions are optional
	private static final String TRANSACTIONS = "org.springframework.transaction.interceptor.BeanFactoryTransactionAttributeSourceAdvisor";

	private final @Nullable Object target;

	private final Method method;

	private final @Nullable Object[] arguments;

	FallbackInvocation(@Nullable Object target, Method method, @Nullable Object[] arguments) {
		this.target = target;
		this.method = method;
		this.arguments = arguments;
	}

	/**
	 * Call the fallback through the transaction advice of a proxy, on whichever side of
	 * the lock that is.
	 */
	@Nullable Object proceedInTransactionOf(Object proxy) throws Throwable {
		AdviceChain chain = AdviceChain.of(proxy);
		for (Advisor advisor : Stream.concat(chain.inside().stream(), chain.outside().stream()).toList()) {
			if (advisor.getClass().getName().equals(TRANSACTIONS)
					&& advisor.getAdvice() instanceof MethodInterceptor transactions) {
				return transactions.invoke(this);
			}
		}
		return proceed();
	}

	@Override
	public @Nullable Object proceed() throws Throwable {
		return AopUtils.invokeJoinpointUsingReflection(this.target, this.method, this.arguments);
	}

	@Override
	public Method getMethod() {
		return this.method;
	}

	@Override
	public @Nullable Object[] getArguments() {
		return this.arguments;
	}

	@Override
	public @Nullable Object getThis() {
		return this.target;
	}

	@Override
	public AccessibleObject getStaticPart() {
		return this.method;
	}

}
