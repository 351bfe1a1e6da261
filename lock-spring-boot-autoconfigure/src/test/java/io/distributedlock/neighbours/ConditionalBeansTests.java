package io.distributedlock.neighbours;

import java.util.List;

import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletResponse;
import org.junit.jupiter.api.Test;

import org.springframework.aop.Advisor;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.boot.web.servlet.ServletContextInitializerBeans;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.SchedulingConfigurer;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the beans of the starter do not displace those that a later starter defines
 * with {@code @ConditionalOnMissingBean}.
 */
class ConditionalBeansTests {

	private final WebApplicationContextRunner company = new WebApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(Company.class));

	private final WebApplicationContextRunner withStarter = this.company
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	@Test
	void companyHasTheSameBeansWithAndWithoutTheStarter() {
		for (WebApplicationContextRunner application : List.of(this.company, this.withStarter)) {
			application.run((context) -> assertThat(context.getBeanDefinitionNames()).contains("apiKeyFilter",
					"accessAdvisor", "tenantScheduler", "secretsAdvisor"));
		}
	}

	@Test
	void serverGetsBothFilters() {
		this.withStarter.run((context) -> assertThat(new ServletContextInitializerBeans(context.getBeanFactory()))
			.map((filter) -> (Object) filter)
			.containsExactly(context.getBean("distributedLockRequestTasks"), context.getBean("apiKeyFilter")));
	}

	@AutoConfiguration(after = DistributedLockAutoConfiguration.class)
	static class Company {

		@Bean
		@ConditionalOnMissingBean
		FilterRegistrationBean<?> apiKeyFilter() {
			return new FilterRegistrationBean<Filter>(
					(request, response, chain) -> ((HttpServletResponse) response).setStatus(401));
		}

		@Bean
		@ConditionalOnMissingBean
		static Advisor accessAdvisor() {
			return new NameMatchMethodPointcutAdvisor();
		}

		@Bean
		@ConditionalOnMissingBean
		SchedulingConfigurer tenantScheduler() {
			return (registrar) -> {
			};
		}

		@Bean
		@ConditionalOnMissingBean
		static ConfigurationPropertiesBindHandlerAdvisor secretsAdvisor() {
			return (handler) -> handler;
		}

	}

}
