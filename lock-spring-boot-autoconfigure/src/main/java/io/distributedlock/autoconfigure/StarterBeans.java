package io.distributedlock.autoconfigure;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.beans.factory.annotation.AnnotatedBeanDefinition;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.type.MethodMetadata;

/**
 * Recognizes the beans that the starter has defined, and keeps their classes if an aspect
 * of the application gives them a proxy. They find each other by their classes, which a
 * proxy of their interfaces would hide.
 */
final class StarterBeans implements BeanFactoryPostProcessor, AopInfrastructureBean {

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
		for (String name : beans.getBeanDefinitionNames()) {
			if (contains(beans, name)) {
				beans.getBeanDefinition(name).setAttribute(AutoProxyUtils.PRESERVE_TARGET_CLASS_ATTRIBUTE, true);
			}
		}
	}

	static boolean contains(ConfigurableListableBeanFactory beans, String name) {
		MethodMetadata method = (beans.containsBeanDefinition(name)
				&& beans.getBeanDefinition(name) instanceof AnnotatedBeanDefinition definition)
						? definition.getFactoryMethodMetadata() : null;
		return method != null && method.getDeclaringClassName().startsWith(StarterBeans.class.getPackageName() + ".");
	}

}
