package io.distributedlock.autoconfigure;

import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Map;

import javax.management.MBeanServer;
import javax.management.ObjectName;
import javax.management.ReflectionException;

import io.distributedlock.LockLease;
import io.distributedlock.LockOperations;
import io.distributedlock.LockSpec;
import io.distributedlock.actuate.endpoint.LockDescriptors;
import io.distributedlock.actuate.endpoint.LocksEndpoint;
import io.distributedlock.actuate.endpoint.LocksEndpointWebExtension;
import io.distributedlock.metrics.HotKeys;
import io.distributedlock.metrics.LockStatistics;
import io.distributedlock.testsupport.WholeKeys;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.annotation.ReflectiveRuntimeHintsRegistrar;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.boot.actuate.autoconfigure.endpoint.EndpointAutoConfiguration;
import org.springframework.boot.actuate.autoconfigure.endpoint.condition.ConditionalOnAvailableEndpoint;
import org.springframework.boot.actuate.autoconfigure.endpoint.jmx.JmxEndpointAutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.jmx.JmxAutoConfiguration;
import org.springframework.boot.jackson.autoconfigure.JacksonAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link LocksEndpointAutoConfiguration}.
 */
@Tag("internals")
class LocksEndpointAutoConfigurationTests {

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(
				AutoConfigurations.of(DistributedLockAutoConfiguration.class, LocksEndpointAutoConfiguration.class))
		.withPropertyValues("distributed-lock.store=memory");

	@Test
	void endpointIsThereIfItIsExposed() {
		this.contextRunner.withPropertyValues("management.endpoints.web.exposure.include=locks")
			.run((context) -> assertThat(context).hasSingleBean(LocksEndpoint.class)
				.hasSingleBean(LocksEndpointWebExtension.class));
	}

	@Test
	void nothingIsThereIfItIsNotExposed() {
		this.contextRunner.run((context) -> assertThat(context).doesNotHaveBean(LocksEndpoint.class)
			.doesNotHaveBean(LockStatistics.class)
			.doesNotHaveBean(HotKeys.class));
	}

	@Test
	void nothingIsThereWithoutAccess() {
		this.contextRunner
			.withPropertyValues("management.endpoints.web.exposure.include=*", "management.endpoint.locks.access=NONE")
			.run((context) -> assertThat(context).doesNotHaveBean(LocksEndpoint.class));
	}

	@Test
	void nothingIsThereWithoutActuator() {
		this.contextRunner.withPropertyValues("management.endpoints.web.exposure.include=*")
			.withClassLoader(new FilteredClassLoader(ConditionalOnAvailableEndpoint.class))
			.run((context) -> {
				assertThat(context).hasNotFailed().doesNotHaveBean("locksEndpoint");
				context.getBean(LockOperations.class).acquire(LockSpec.of("k")).close();
			});
	}

	@Test
	void nothingIsThereWithoutLocks() {
		this.contextRunner
			.withPropertyValues("management.endpoints.web.exposure.include=*", "distributed-lock.enabled=false")
			.run((context) -> assertThat(context).hasNotFailed().doesNotHaveBean("locksEndpoint"));
	}

	@Test
	void backsOffWhenTheUserDefinesAnEndpoint() {
		LocksEndpoint own = new LocksEndpoint(null, null);
		this.contextRunner.withPropertyValues("management.endpoints.web.exposure.include=*")
			.withBean(LocksEndpoint.class, () -> own)
			.run((context) -> assertThat(context).getBean(LocksEndpoint.class).isSameAs(own));
	}

	@Test
	void resultsCanBeSerializedInANativeImage() {
		RuntimeHints hints = new RuntimeHints();
		new ReflectiveRuntimeHintsRegistrar().registerRuntimeHints(hints, LocksEndpoint.class);
		for (Class<?> type : LockDescriptors.class.getDeclaredClasses()) {
			assertThat(RuntimeHintsPredicates.reflection().onType(type)).as(type.getSimpleName()).accepts(hints);
		}
	}

	@ParameterizedTest
	@ValueSource(
			strings = { "orders::42", "orders::1;v=2", "::a//b", "::a,b", ":: a", "::line\nbreak", "::%41", "null" })
	@Tag("full")
	void worksOverJmx(String key) {
		overJmx("UNRESTRICTED", (server, name, locks) -> {
			LockLease lease = locks.acquire(WholeKeys.spec(key));
			assertThat(((Map<?, ?>) ((List<?>) look(server, name, null).get("held")).get(0)).get("key")).isEqualTo(key);
			assertThat(look(server, name, key).get("held")).isEqualTo(true);
			assertThat(((Map<?, ?>) forceRelease(server, name, key)).get("held")).isEqualTo(true);
			assertThat(look(server, name, key).get("held")).isEqualTo(false);
			assertThat(lease.isHeld()).isFalse();
		});
	}

	@Test
	void releasesNothingOverJmxByDefault() {
		overJmx("READ_ONLY", (server, name, locks) -> {
			LockLease lease = locks.acquire(LockSpec.of("k"));
			assertThatExceptionOfType(ReflectionException.class).isThrownBy(() -> forceRelease(server, name, "k"));
			assertThat(lease.isHeld()).isTrue();
		});
	}

	private void overJmx(String access, Use use) {
		this.contextRunner
			.withConfiguration(AutoConfigurations.of(JmxAutoConfiguration.class, EndpointAutoConfiguration.class,
					JmxEndpointAutoConfiguration.class, JacksonAutoConfiguration.class))
			.withPropertyValues("spring.jmx.enabled=true", "management.endpoints.jmx.exposure.include=locks",
					"management.endpoint.locks.access=" + access, "spring.jmx.unique-names=true",
					"spring.jmx.default-domain=io.distributedlock.test")
			.run((context) -> {
				MBeanServer server = ManagementFactory.getPlatformMBeanServer();
				ObjectName name = server
					.queryNames(new ObjectName("io.distributedlock.test:type=Endpoint,name=Locks,*"), null)
					.iterator()
					.next();
				use.of(server, name, context.getBean(LockOperations.class));
			});
	}

	private static Map<?, ?> look(MBeanServer server, ObjectName name, @Nullable String key) throws Exception {
		String text = String.class.getName();
		String number = Integer.class.getName();
		return (Map<?, ?>) server.invoke(name, "locks", new Object[] { key, null, null, null, null },
				new String[] { text, text, text, number, number });
	}

	private static Object forceRelease(MBeanServer server, ObjectName name, String key) throws Exception {
		return server.invoke(name, "forceRelease", new Object[] { key }, new String[] { String.class.getName() });
	}

	/**
	 * What a test does.
	 */
	private interface Use {

		void of(MBeanServer server, ObjectName name, LockOperations locks) throws Exception;

	}

}
