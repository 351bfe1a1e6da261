package io.distributedlock.autoconfigure;

import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.util.ClassUtils;

/**
 * Lets the starter's beans for ShedLock and Spring Integration give way to those of later
 * auto-configurations, which their conditions cannot see. Ordering ours last instead
 * would hide them from {@code @ConditionalOnBean}, and would change the locks of the
 * applications of which {@link ReplacedBeans} warns.
 * <p>
 * Both beans are fallbacks, so they can stay for an application that asks for them. Only
 * ShedLock counts its providers, and fails each job if there are two.
 */
final class AdapterPostProcessor implements BeanFactoryPostProcessor, AopInfrastructureBean {

	private static final Log logger = LogFactory.getLog(AdapterPostProcessor.class);

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
		for (Adapter adapter : Adapter.values()) {
			if (ReplacedBeans.isOfStarter(beans, adapter.bean)) {
				giveWay(beans, adapter);
			}
		}
		ReplacedBeans.report(beans);
	}

	private static void giveWay(ConfigurableListableBeanFactory beans, Adapter adapter) {
		Class<?> type = ClassUtils.resolveClassName(adapter.type, beans.getBeanClassLoader());
		List<String> others = Stream.of(beans.getBeanNamesForType(type, true, false))
			.filter((name) -> !name.equals(adapter.bean))
			.toList();
		if (others.isEmpty()) {
			return;
		}
		BeanReferences references = new BeanReferences(beans, adapter.bean,
				Objects.requireNonNull(beans.getType(adapter.bean, false)));
		Optional<String> user = references.byImplicitName();
		if (user.isPresent()) {
			// Spring ignores the name of a fallback, so that user would silently get
			// other locks than the instances that are already running
			beans.getBeanDefinition(adapter.bean).setFallback(false);
			logger.warn(("Bean '%s' gets the starter's %s and not %s, because a field or parameter is called '%s'. "
					+ "Say with @Qualifier which one you mean. The two do not exclude each other, so do not change "
					+ "from one to the other in a rolling deployment.")
				.formatted(user.get(), type.getSimpleName(), others, adapter.bean));
		}
		else if (adapter == Adapter.SHEDLOCK && isShedLockEnabled(beans) && !references.areExplicit()
				&& beans instanceof BeanDefinitionRegistry registry) {
			registry.removeBeanDefinition(adapter.bean);
			logger.info("The starter supplies no LockProvider, because the application has %s".formatted(others));
		}
	}

	private static boolean isShedLockEnabled(ConfigurableListableBeanFactory beans) {
		return Stream.of(beans.getBeanDefinitionNames())
			.flatMap((name) -> Stream.ofNullable(beans.getBeanDefinition(name).getBeanClassName()))
			.anyMatch((type) -> type.startsWith("net.javacrumbs.shedlock.spring."));
	}

}
