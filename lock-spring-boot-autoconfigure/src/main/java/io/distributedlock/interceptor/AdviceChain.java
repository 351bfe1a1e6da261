package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;

/**
 * The advisors on both sides of a bean's lock, in the sequence in which they run. Orders
 * do not tell that sequence, because they can be equal, and a bean can have several
 * proxies.
 *
 * @param outside the advisors that run before the lock is acquired
 * @param inside the advisors that run only under the lock
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public record AdviceChain(List<Advisor> outside, List<Advisor> inside) {

	/**
	 * Read the advisors of a proxy, and of the proxies inside it.
	 * @param bean a bean with locked methods
	 * @return its chain
	 */
	public static AdviceChain of(Object bean) {
		List<Advisor> all = advisorsOf(bean);
		List<Advisor> outside = all.stream().takeWhile((each) -> !(each instanceof LockAdvisor)).toList();
		return new AdviceChain(outside, all.stream().skip(outside.size() + 1L).toList());
	}

	/**
	 * Return the advisors of any bean's proxies, the outermost first.
	 */
	public static List<Advisor> advisorsOf(@Nullable Object bean) {
		// By identity, because comparing two advisors can create their advice
		Set<Advisor> seen = Collections.newSetFromMap(new IdentityHashMap<>());
		List<Advisor> all = new ArrayList<>();
		for (Object each = bean; each instanceof Advised proxy; each = AopProxyUtils.getSingletonTarget(proxy)) {
			Stream.of(proxy.getAdvisors()).filter(seen::add).forEach(all::add);
		}
		return all;
	}

	/**
	 * Return whether an advisor of a bean may intercept one of its methods.
	 * @param advisor the advisor
	 * @param method the method
	 * @param targetClass the class of the bean
	 * @return whether its pointcut matches, whatever the arguments are
	 */
	public static boolean applies(Advisor advisor, Method method, Class<?> targetClass) {
		return advisor instanceof PointcutAdvisor other && other.getPointcut().getClassFilter().matches(targetClass)
				&& other.getPointcut().getMethodMatcher().matches(method, targetClass);
	}

}
