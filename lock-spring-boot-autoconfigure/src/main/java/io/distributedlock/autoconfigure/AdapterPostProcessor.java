package io.distributedlock.autoconfigure;

import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.internal.PrintableLog;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;

/**
 * Lets the starter's beans for ShedLock and Spring Integration give way to those of later
 * auto-configurations, which their conditions cannot see. Ordering ours last instead
 * would hide them from {@code @ConditionalOnBean}, and would change the locks of the
 * applications of which {@link ReplacedBeans} warns.
 * <p>
 * Both beans are fallbacks, so they can stay for an application that asks for them. Only
 * ShedLock 6.0 to 7.2.0 counts its providers, and then fails each job that names none. So
 * ours is withdrawn only from an application that has such a job, and cannot work as it
 * is.
 */
final class AdapterPostProcessor
		implements BeanFactoryPostProcessor, SmartInitializingSingleton, AopInfrastructureBean {

	private static final PrintableLog logger = PrintableLog.of(AdapterPostProcessor.class);

	private List<CompetingBeans> competitors = List.of();

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
		this.competitors = Stream.of(Adapter.values())
			.filter((adapter) -> StarterBeans.contains(beans, adapter.bean))
			.map((adapter) -> CompetingBeans.of(beans, adapter))
			.filter((competing) -> !competing.others().isEmpty())
			.toList();
		this.competitors.forEach((competing) -> giveWay(beans, competing));
		this.competitors.forEach(ReplacedBeans::reportFallbacks);
		ReplacedBeans.report(beans);
	}

	private static void giveWay(ConfigurableListableBeanFactory beans, CompetingBeans competing) {
		String ours = competing.adapter().bean;
		// Spring ignores the name of a fallback, and cannot choose between two of them.
		// getBean also passes over a fallback for a bean that is no default candidate.
		if (competing.userByImplicitName().isPresent() || competing.othersGiveWay()) {
			beans.getBeanDefinition(ours).setFallback(false);
		}
		if (competing.jobWithoutProvider().isPresent() && !competing.isOursNeeded()
				&& beans instanceof BeanDefinitionRegistry registry) {
			registry.removeBeanDefinition(ours);
			logger.info("The starter supplies no LockProvider, because the application has %s"
				.formatted(competing.others()));
		}
	}

	/**
	 * Warn of what is still unclear. Only now are the classes known of the beans that are
	 * declared by an interface.
	 */
	@Override
	public void afterSingletonsInstantiated() {
		for (CompetingBeans competing : this.competitors) {
			String ours = competing.adapter().bean;
			competing.userByImplicitName()
				.ifPresent((user) -> logger
					.warn(("Bean '%s' has a field or parameter '%s', which could mean the starter's "
							+ "bean of that name or %s. Say with @Qualifier which one it needs. %s")
						.formatted(user, ours, competing.others(), Adapter.DO_NOT_SWITCH)));
			competing.jobWithoutProvider()
				.filter((job) -> competing.isOursDefined())
				.ifPresent((job) -> logger
					.warn(("ShedLock may fail the jobs of bean '%s', because it finds the starter's "
							+ "'%s' beside %s. Name one with @LockProviderToUse on each job, or add %s to "
							+ "'spring.autoconfigure.exclude' if nothing needs the starter's. %s")
						.formatted(job, ours, competing.others(), competing.adapter().autoConfiguration,
								Adapter.DO_NOT_SWITCH)));
		}
	}

}
