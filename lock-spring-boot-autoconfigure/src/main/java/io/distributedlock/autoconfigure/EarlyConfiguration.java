package io.distributedlock.autoconfigure;

import java.util.Objects;
import java.util.Optional;

import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.context.EnvironmentAware;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;

/**
 * A configuration of post-processors and advisors, which Spring creates before it can
 * fully process other beans.
 * <p>
 * Its methods must have no other parameters than providers that they use later. To
 * resolve a parameter, Spring creates each {@code FactoryBean} whose type it cannot tell
 * otherwise, with all that it needs. Those beans would get no settings and no locks.
 */
abstract class EarlyConfiguration implements BeanFactoryAware, EnvironmentAware, AopInfrastructureBean {

	private @Nullable ListableBeanFactory beans;

	private @Nullable ConfigurableEnvironment environment;

	@Override
	public final void setBeanFactory(BeanFactory beanFactory) {
		this.beans = (ListableBeanFactory) beanFactory;
	}

	@Override
	public final void setEnvironment(Environment environment) {
		this.environment = (ConfigurableEnvironment) environment;
	}

	final ListableBeanFactory beans() {
		return Objects.requireNonNull(this.beans);
	}

	final ConfigurableEnvironment environment() {
		return Objects.requireNonNull(this.environment);
	}

	/**
	 * Return a bean of the library, without creating any of the application.
	 */
	final <T> Optional<T> find(Class<T> type) {
		return beans().getBeanProvider(type, false).stream().findFirst();
	}

	final <T> T require(Class<T> type) {
		return find(type).orElseThrow(() -> new NoSuchBeanDefinitionException(type));
	}

}
