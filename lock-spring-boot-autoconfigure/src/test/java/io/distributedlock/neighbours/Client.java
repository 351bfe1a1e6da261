package io.distributedlock.neighbours;

import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionBuilder;

/**
 * A factory that Spring must create, with its {@link Billing}, to learn what it produces.
 */
public class Client implements FactoryBean<Object> {

	private Class<?> type;

	/**
	 * Return a definition such as a home-made {@code @EnableClients} registers.
	 */
	static BeanDefinition definition() {
		return BeanDefinitionBuilder.genericBeanDefinition(Client.class)
			.addPropertyValue("type", Runnable.class)
			.addPropertyReference("billing", "billing")
			.getBeanDefinition();
	}

	public void setType(Class<?> type) {
		this.type = type;
	}

	public void setBilling(Billing billing) {
	}

	@Override
	public Class<?> getObjectType() {
		return this.type;
	}

	@Override
	public Object getObject() {
		return (Runnable) () -> {
		};
	}

}
