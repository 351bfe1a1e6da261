package io.distributedlock.neighbours;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.config.BeanPostProcessor;

/**
 * A post-processor without an order, which Spring registers last.
 */
class CompanyPostProcessor implements BeanPostProcessor, AopInfrastructureBean {

	@Override
	public Object postProcessBeforeInitialization(Object bean, String beanName) {
		if (bean instanceof Billing billing) {
			billing.setCompany("acme");
		}
		return bean;
	}

}
