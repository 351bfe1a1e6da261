package io.distributedlock.interceptor.call;

import java.util.Objects;

import org.aopalliance.intercept.MethodInvocation;

import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.interceptor.AsyncExecutionInterceptor;
import org.springframework.aop.support.Pointcuts;

/**
 * Reads the proxies inside the one that has intercepted a call. A bean has several if the
 * application adds an auto-proxy creator, or if a {@code @Bean} method returns another
 * bean.
 */
final class InnerProxies {

	private InnerProxies() {
	}

	/**
	 * Return whether the inner proxies pass a call to an executor, and lock it there. The
	 * outer proxy must then take no lock, because the executor's thread would find it
	 * busy. Any other call needs its outer lock, which surrounds the outer transaction.
	 */
	static boolean lockOnAnotherThread(MethodInvocation invocation) {
		boolean async = false;
		Object target = invocation.getThis();
		while (target instanceof Advised proxy) {
			for (Advisor advisor : proxy.getAdvisors()) {
				if (async && applies(advisor, LockInterceptor.class, invocation, proxy)) {
					return true;
				}
				async |= applies(advisor, AsyncExecutionInterceptor.class, invocation, proxy);
			}
			target = AopProxyUtils.getSingletonTarget(proxy);
		}
		return false;
	}

	private static boolean applies(Advisor advisor, Class<?> advice, MethodInvocation invocation, Advised proxy) {
		if (!(advisor instanceof PointcutAdvisor selective) || !advice.isInstance(advisor.getAdvice())) {
			return false;
		}
		Class<?> type = Objects.requireNonNullElse(proxy.getTargetClass(), invocation.getMethod().getDeclaringClass());
		return Pointcuts.matches(selective.getPointcut(), invocation.getMethod(), type);
	}

}
