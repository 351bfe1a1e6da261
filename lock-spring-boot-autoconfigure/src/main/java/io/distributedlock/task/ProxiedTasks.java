package io.distributedlock.task;

import java.lang.reflect.Method;
import java.util.List;

import io.distributedlock.InternalApi;
import io.distributedlock.engine.ThreadTasks;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcherPointcut;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.scheduling.annotation.AsyncAnnotationAdvisor;
import org.springframework.util.ClassUtils;

/**
 * Reports the calls of {@code @Async} methods and of message listeners as tasks. It only
 * adds advice to beans that have a proxy, since a new proxy could break a bean. It has no
 * order, so that it runs after the post-processors that create proxies.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ProxiedTasks implements BeanPostProcessor, AopInfrastructureBean {

	/**
	 * The annotations of the listeners for JMS, Kafka, RabbitMQ and Pulsar all have this
	 * one.
	 */
	private static final String MESSAGE_MAPPING = "org.springframework.messaging.handler.annotation.MessageMapping";

	private static final boolean MESSAGING_PRESENT = ClassUtils.isPresent(MESSAGE_MAPPING,
			ProxiedTasks.class.getClassLoader());

	private static final Pointcut LISTENERS = new StaticMethodMatcherPointcut() {

		@Override
		public boolean matches(Method method, Class<?> targetClass) {
			return MergedAnnotations
				.from(AopUtils.getMostSpecificMethod(method, targetClass), SearchStrategy.TYPE_HIERARCHY)
				.isPresent(MESSAGE_MAPPING);
		}

	};

	private static final MethodInterceptor AS_TASK = ProxiedTasks::runAsTask;

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (bean instanceof Advised proxy && !proxy.isFrozen()) {
			Class<?> type = proxy.getTargetClass();
			if (MESSAGING_PRESENT && type != null && AopUtils.canApply(LISTENERS, type)) {
				proxy.addAdvisor(0, new DefaultPointcutAdvisor(LISTENERS, AS_TASK));
			}
			List<Advisor> advisors = List.of(proxy.getAdvisors());
			for (int i = advisors.size() - 1; i >= 0; i--) {
				if (advisors.get(i) instanceof AsyncAnnotationAdvisor async) {
					// Add the advice after that of @Async, so that it runs on the thread
					// of the executor
					proxy.addAdvisor(i + 1, new DefaultPointcutAdvisor(async.getPointcut(), AS_TASK));
				}
			}
		}
		return bean;
	}

	private static @Nullable Object runAsTask(MethodInvocation invocation) throws Throwable {
		long beginning = ThreadTasks.begin();
		try {
			return invocation.proceed();
		}
		finally {
			ThreadTasks.end(beginning);
		}
	}

}
