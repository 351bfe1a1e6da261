package io.distributedlock.neighbours;

import java.util.List;
import java.util.function.Consumer;

import io.distributedlock.InvalidLockDefinitionException;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.testsupport.OwnLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.core.Ordered;
import org.springframework.core.convert.ConversionService;
import org.springframework.core.convert.support.DefaultConversionService;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.transaction.annotation.EnableTransactionManagement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * Tests for a bean that Spring creates whenever it asks a {@link Client} for its type.
 */
@Tag("internals")
class EarlyBeansTests {

	@RegisterExtension
	final OwnLog log = new OwnLog();

	private final ApplicationContextRunner application = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration.class))
		.withBean("billing", Billing.class, Billing::new, (definition) -> definition.setLazyInit(true))
		.withBean(CompanyPostProcessor.class)
		.withPropertyValues("distributed-lock.store=memory", "billing.user=ann", "billing.url=bank");

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void beanOfARegisteredFactoryHasItsSettingsAndLocks(boolean primary) {
		withClient((client) -> client.setPrimary(primary)).run(this::assertThatBillingIsComplete);
	}

	@Test
	void beanOfAStaticFactoryHasItsSettingsAndLocks() {
		this.application.withUserConfiguration(StaticClient.class).run(this::assertThatBillingIsComplete);
	}

	@Test
	void transactionsChangeNothing() {
		withClient().withUserConfiguration(Transactions.class).run(this::assertThatBillingIsComplete);
	}

	@Test
	void beanThatAnotherPostProcessorLetsSpringCreateIsRefused() {
		withClient().withUserConfiguration(Autowiring.class)
			.run((context) -> assertThat(context).getFailure()
				.isInstanceOf(InvalidLockDefinitionException.class)
				.hasMessageContainingAll("bean 'billing'", "injected into 'client'", "OBJECT_TYPE_ATTRIBUTE"));
	}

	@Test
	void lenientValidationLetsThatApplicationStart() {
		withClient().withUserConfiguration(Autowiring.class)
			.withPropertyValues("distributed-lock.validation=warn")
			.run((context) -> {
				assertThat(context.getBean(Billing.class).isLocked()).isFalse();
				assertThat(warnings()).anyMatch((warning) -> warning.contains("The bean has no proxy"));
			});
	}

	@ParameterizedTest
	@ValueSource(classes = { EarlierScan.class, LaterScan.class })
	void beanThatARegistrarLetsSpringCreateIsRefused(Class<?> scan) {
		ApplicationContextRunner early = withClient().withConfiguration(AutoConfigurations.of(scan));
		early.withPropertyValues("distributed-lock.validation=warn").run((context) -> {
			assertThat(context.getBean(Billing.class).isLocked()).isFalse();
			assertThat(warnings()).singleElement()
				.asString()
				.contains("The bean has no proxy", "injected into 'client'", "OBJECT_TYPE_ATTRIBUTE");
		});
		early.run((context) -> assertThat(context).getFailure()
			.isInstanceOf(InvalidLockDefinitionException.class)
			.hasMessageContainingAll("bean 'billing'", "injected into 'client'", "OBJECT_TYPE_ATTRIBUTE"));
	}

	@ParameterizedTest
	@ValueSource(classes = { Autowiring.class, EarlierScan.class })
	void factoryThatDeclaresItsProductIsNotCreatedEarly(Class<?> neighbour) {
		withClient((client) -> client.setAttribute(FactoryBean.OBJECT_TYPE_ATTRIBUTE, Runnable.class))
			.withUserConfiguration(neighbour)
			.run(this::assertThatBillingIsComplete);
	}

	@Test
	void mockCausesNoWarningEvenIfItReplacesAnEarlyBean() {
		withClient().withUserConfiguration(EarlierScan.class, Mocking.class).run((context) -> {
			assertThat(context).hasNotFailed();
			assertThat(warnings()).isEmpty();
		});
	}

	private ApplicationContextRunner withClient() {
		return withClient((client) -> {
		});
	}

	private ApplicationContextRunner withClient(Consumer<BeanDefinition> customizer) {
		return this.application.withInitializer((context) -> {
			BeanDefinition client = Client.definition();
			customizer.accept(client);
			((BeanDefinitionRegistry) context).registerBeanDefinition("client", client);
		});
	}

	private void assertThatBillingIsComplete(AssertableApplicationContext context) {
		assertThat(context.getBean(Billing.class).settings()).isEqualTo("ann@bank for acme");
		assertThat(context.getBean(Billing.class).isLocked()).isTrue();
		assertThat(warnings()).isEmpty();
	}

	private List<String> warnings() {
		return this.log.warnings().stream().filter((each) -> each.contains("'billing'")).toList();
	}

	static class StaticClient {

		@Bean
		static Client client(Billing billing) {
			Client client = new Client();
			client.setType(Runnable.class);
			return client;
		}

	}

	@EnableTransactionManagement
	static class Transactions {

	}

	static class Autowiring {

		@Bean
		static ConversionService conversions() {
			return new DefaultConversionService();
		}

		@Bean
		static OrderedPostProcessor autowiringPostProcessor(ConversionService byType) {
			return new OrderedPostProcessor();
		}

	}

	static class OrderedPostProcessor implements BeanPostProcessor, Ordered {

		@Override
		public int getOrder() {
			return 0;
		}

	}

	/**
	 * Looks for a bean while the definitions are read, as the automatic scan of MyBatis
	 * does.
	 */
	static class Scan implements ImportBeanDefinitionRegistrar {

		@Override
		public void registerBeanDefinitions(AnnotationMetadata metadata, BeanDefinitionRegistry registry) {
			((ListableBeanFactory) registry).getBeanNamesForType(ConversionService.class);
		}

	}

	@AutoConfiguration(before = DistributedLockAutoConfiguration.class)
	@Import(Scan.class)
	static class EarlierScan {

	}

	@AutoConfiguration(after = DistributedLockAutoConfiguration.class)
	@Import(Scan.class)
	static class LaterScan {

	}

	/**
	 * Replaces the bean at the same time and in the same way as {@code @MockitoBean}.
	 */
	static class Mocking implements BeanFactoryPostProcessor, Ordered {

		@Override
		public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
			((DefaultListableBeanFactory) beans).destroySingleton("billing");
			beans.registerSingleton("billing", mock(Billing.class));
		}

		@Override
		public int getOrder() {
			return 0;
		}

	}

}
