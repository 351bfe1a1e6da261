package io.distributedlock.neighbours;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration;
import io.distributedlock.autoconfigure.ShedLockAutoConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.aspectj.lang.JoinPoint;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.util.ClassUtils;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Starts an application with and without the starter. It has a late auto-configuration, a
 * {@code FactoryBean}, and an aspect whose pointcut also matches the starter's beans.
 */
@Tag("full")
@Tag("internals")
class UnchangedApplicationTests {

	@Test
	void applicationHasTheSameBeansWithTheSameSettings() {
		try (ConfigurableApplicationContext without = start(false); ConfigurableApplicationContext with = start(true)) {
			Map<String, String> added = beansOf(with);
			assertThat(added).containsAllEntriesOf(beansOf(without));
			added.keySet().removeAll(beansOf(without).keySet());
			assertThat(added.keySet()).contains("distributedLockTemplate")
				.doesNotContain("distributedLockProvider")
				.allMatch((name) -> name
					.matches("(distributedLock|locksEndpoint|.*io\\.distributedlock\\.autoconfigure).*"));
			for (ConfigurableApplicationContext context : List.of(without, with)) {
				assertThat(context.getBean(LockProvider.class)).isSameAs(context.getBean("companyProvider"));
				assertThat(context.getBean(LockRegistry.class)).isSameAs(context.getBean("companyRegistry"));
			}
			assertThat(with.getBean(Billing.class).settings()).startsWith("ann@bank")
				.isEqualTo(without.getBean(Billing.class).settings());
			assertThat(with.getBean(Billing.class).isLocked()).isTrue();
		}
	}

	@Test
	void aspectSeesTheHandlerThatAnswersABusyLock() throws Exception {
		try (ConfigurableApplicationContext context = start(true)) {
			context.getBean(LockOperations.class).acquireAsync(LockSpec.of("order").withReleaseAtStop(true)).join();
			URI pay = URI
				.create("http://127.0.0.1:%s/pay".formatted(context.getEnvironment().getProperty("local.server.port")));
			assertThat(HttpClient.newHttpClient()
				.send(HttpRequest.newBuilder(pay).build(), BodyHandlers.discarding())
				.statusCode()).isEqualTo(423);
			assertThat(context.getBean(CallLog.class).calls).contains("BusyLockAdvice.handle(..)");
		}
	}

	@Test
	void beansOfTheStarterKeepTheirClassesWhereProxiesHaveOnlyInterfaces() {
		new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class, DistributedLockAutoConfiguration.class,
					ShedLockAutoConfiguration.class))
			.withPropertyValues("distributed-lock.store=memory", "spring.aop.proxy-target-class=false")
			.withBean(CallLog.class)
			.run((context) -> assertThat(
					List.of(context.getBean("distributedLockTemplate"), context.getBean("distributedLockProvider")))
				.allMatch(AopUtils::isCglibProxy));
	}

	private static ConfigurableApplicationContext start(boolean starter) {
		List<String> excluded = ImportCandidates.load(AutoConfiguration.class, null)
			.getCandidates()
			.stream()
			.filter((name) -> !starter && name.startsWith("io.distributedlock."))
			.toList();
		return new SpringApplicationBuilder(Application.class).web(WebApplicationType.SERVLET)
			.initializers((context) -> ((BeanDefinitionRegistry) context).registerBeanDefinition("client",
					Client.definition()))
			.properties("spring.autoconfigure.exclude=" + String.join(",", excluded), "server.address=127.0.0.1",
					"server.port=0", "distributed-lock.store=memory", "distributed-lock.web.busy-status=423",
					"management.endpoints.web.exposure.include=locks,health", "billing.user=ann", "billing.url=bank",
					// The switches of the side effects that change beans
					"spring.cache.type=simple", "management.health.redis.enabled=true",
					"spring.data.redis.repositories.enabled=false", "spring.data.redis.client-type=lettuce")
			.run();
	}

	/**
	 * Return the class of each bean, and whether it has a proxy.
	 */
	private static Map<String, String> beansOf(ConfigurableApplicationContext context) {
		Map<String, String> beans = new TreeMap<>();
		for (String name : context.getBeanDefinitionNames()) {
			Object bean = context.getBean(name);
			String type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean)).getName();
			beans.put(name,
					type.replaceFirst("\\$\\$Lambda.*", "") + (AopUtils.isAopProxy(bean) ? " with a proxy" : ""));
		}
		return beans;
	}

	@EnableAutoConfiguration
	@ImportAutoConfiguration(LateAutoConfigurationTests.Plain.class)
	@Import({ CallLog.class, Orders.class, CompanyPostProcessor.class, LateAutoConfigurationTests.Jobs.class })
	static class Application {

		@Bean
		Billing billing() {
			return new Billing();
		}

	}

	@Aspect
	static class CallLog {

		private final Set<String> calls = ConcurrentHashMap.newKeySet();

		@Before("execution(* io.distributedlock..*(..)) && !within(*..CallLog)")
		void log(JoinPoint call) {
			this.calls.add(call.getSignature().toShortString());
		}

	}

	@RestController
	static class Orders {

		@GetMapping("/pay")
		@DistributedLock(name = "order", waitTime = "0")
		String pay() {
			return "paid";
		}

	}

}
