package io.distributedlock.autoconfigure;

import java.nio.file.Path;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.boot3.Boot3;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.aot.AbstractAotProcessor.Settings;
import org.springframework.context.aot.ContextAotProcessor;
import org.springframework.context.support.GenericApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;

/**
 * Tests with a whole application.
 */
@ExtendWith(OutputCaptureExtension.class)
class ApplicationTests {

	@Test
	void locksWithoutAnyConfigurationInCode(CapturedOutput output) {
		try (ConfigurableApplicationContext context = run("--distributed-lock.store=memory")) {
			assertThat(context.getBean(LockOperations.class).execute(LockSpec.of("key"), LockLease::isHeld)).isTrue();
			assertThat(AopUtils.isCglibProxy(context.getBean(Locked.class))).isTrue();
		}
		assertThat(output).doesNotContain("not eligible for getting processed by all BeanPostProcessors");
	}

	@Test
	@Tag("full")
	void startsOnRedisThatIsDownWithoutTroublingBeanPostProcessors(CapturedOutput output) {
		run("--spring.data.redis.url=redis://127.0.0.1:1").close();
		assertThat(output).contains("The lock store is degraded: Not connected")
			.doesNotContain("not eligible for getting processed by all BeanPostProcessors");
	}

	@Test
	@Tag("full")
	void wrongConfigurationIsExplained(CapturedOutput output) {
		assertThatException().isThrownBy(() -> run("--distributed-lock.redis.connection-factory=none"));
		assertThat(output).contains("APPLICATION FAILED TO START")
			.contains("The property 'distributed-lock.redis.connection-factory' is 'none', but there is no bean")
			.contains("(there is 'redisConnectionFactory')");
	}

	@Test
	@Tag("full")
	void wrongValueIsExplained(CapturedOutput output) {
		assertThatException().isThrownBy(() -> run("--distributed-lock.ttl=1ms"));
		assertThat(output).contains("APPLICATION FAILED TO START")
			.contains("Invalid value '1ms' for configuration property 'distributed-lock.ttl'")
			.contains("It must be from 100ms to 365d.");
	}

	@Test
	@Tag("full")
	void canBeProcessedAheadOfTime(@TempDir Path output) {
		Settings settings = Settings.builder()
			.sourceOutput(output.resolve("sources"))
			.resourceOutput(output.resolve("resources"))
			.classOutput(output.resolve("classes"))
			.groupId("example")
			.artifactId("application")
			.build();
		new ContextAotProcessor(Application.class, settings) {

			@Override
			protected GenericApplicationContext prepareApplicationContext(Class<?> application) {
				AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
				// The scan would find a @RepositoryDefinition of other tests, which
				// Spring Data 3.5 cannot process
				TestPropertyValues.of("spring.data.redis.repositories.enabled=false").applyTo(context);
				context.register(application);
				return context;
			}

		}.process();
		assertThat(output.resolve("sources")).isDirectoryRecursivelyContaining("glob:**/DistributedLockAuto*.java");
		assertThat(output.resolve("resources/META-INF/native-image/example/application")
			.resolve(Boot3.IN_USE ? "resource-config.json" : "reachability-metadata.json")).content()
			.containsPattern("distributedlock\\\\?/redis\\\\?/[^/\"]*\\*[^/\"]*\\.lua");
	}

	private static ConfigurableApplicationContext run(String... arguments) {
		SpringApplication application = new SpringApplication(Application.class);
		application.setWebApplicationType(WebApplicationType.NONE);
		return application.run(arguments);
	}

	@SpringBootConfiguration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	static class Application {

		@Bean
		static BeanPostProcessor otherPostProcessor() {
			return new BeanPostProcessor() {
			};
		}

		@Bean
		Locked locked() {
			return new Locked();
		}

	}

	static class Locked {

		@DistributedLock(name = "locked")
		void run() {
		}

	}

}
