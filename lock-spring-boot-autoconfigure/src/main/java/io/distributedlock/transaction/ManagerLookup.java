package io.distributedlock.transaction;

import io.distributedlock.interceptor.AdviceChain;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/**
 * Finds the transaction manager that a locked method will use, before its transaction
 * begins. It extends the base class of Spring's interceptor, so that Spring's own rules
 * for qualifiers and defaults decide.
 */
final class ManagerLookup extends TransactionAspectSupport {

	private ManagerLookup(TransactionInterceptor interceptor, BeanFactory beans) {
		setTransactionManager(interceptor.getTransactionManager());
		setBeanFactory(beans);
	}

	/**
	 * Return the manager of a call, or null if no transaction advice runs inside its
	 * lock, or the manager is not known.
	 */
	static @Nullable TransactionManager managerOf(@Nullable MethodInvocation invocation, BeanFactory beans) {
		Object target = (invocation != null) ? invocation.getThis() : null;
		if (target == null || !(invocation instanceof ProxyMethodInvocation call)) {
			return null;
		}
		Class<?> targetClass = AopUtils.getTargetClass(target);
		for (Advisor advisor : AdviceChain.of(call.getProxy()).inside()) {
			// A subclass of the interceptor may have other rules
			if (advisor.getAdvice() instanceof TransactionInterceptor advice
					&& advice.getClass() == TransactionInterceptor.class
					&& AdviceChain.applies(advisor, call.getMethod(), targetClass)) {
				TransactionAttributeSource source = advice.getTransactionAttributeSource();
				TransactionAttribute own = (source != null)
						? source.getTransactionAttribute(call.getMethod(), targetClass) : null;
				return new ManagerLookup(advice, beans).find(own, targetClass);
			}
		}
		return null;
	}

	private @Nullable TransactionManager find(@Nullable TransactionAttribute attribute, Class<?> targetClass) {
		try {
			return determineTransactionManager(attribute, targetClass);
		}
		catch (BeansException _) {
			// Spring reports a missing manager itself, when the call reaches its advice
			return null;
		}
	}

}
