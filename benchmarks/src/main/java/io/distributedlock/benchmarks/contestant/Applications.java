package io.distributedlock.benchmarks.contestant;

import java.util.HashMap;
import java.util.Map;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.observation.ObservationRegistry;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.micrometer.metrics.autoconfigure.MetricsAutoConfiguration;
import org.springframework.boot.micrometer.observation.autoconfigure.ObservationAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.Assert;

/**
 * Starts the Spring Boot applications of contestants. Actuator is on the class path of
 * all of them.
 */
public final class Applications {

	private Applications() {
	}

	/**
	 * Start an application with Actuator, a Prometheus registry and default settings.
	 */
	static ConfigurableApplicationContext withActuator(Class<?> configuration, Map<String, Object> properties) {
		return new SpringApplicationBuilder(configuration).web(WebApplicationType.NONE)
			.logStartupInfo(false)
			.registerShutdownHook(false)
			.properties("spring.main.banner-mode=off")
			.properties(properties)
			.run();
	}

	/**
	 * Start an application without meters and observations.
	 * @param configuration its beans
	 * @param properties its properties
	 * @return the application, to be closed by the caller
	 */
	public static ConfigurableApplicationContext withoutActuator(Class<?> configuration,
			Map<String, Object> properties) {
		Map<String, Object> all = new HashMap<>(properties);
		all.put("spring.autoconfigure.exclude",
				MetricsAutoConfiguration.class.getName() + "," + ObservationAutoConfiguration.class.getName());
		ConfigurableApplicationContext application = withActuator(configuration, all);
		Assert.state(
				application.getBeanNamesForType(MeterRegistry.class).length == 0
						&& application.getBeanNamesForType(ObservationRegistry.class).length == 0,
				"Actuator is not switched off");
		return application;
	}

	/**
	 * Start the application of a peer: with Actuator, and without this library.
	 */
	static ConfigurableApplicationContext ofPeer(Class<?> configuration, ClientSettings settings) {
		Map<String, Object> properties = new HashMap<>(settings.redisProperties());
		properties.put("distributed-lock.enabled", false);
		return withActuator(configuration, properties);
	}

	/**
	 * Close an application that was meant to record a timer.
	 * @throws RuntimeException if it has not, so that its figures are too good
	 */
	static void closeObserved(ConfigurableApplicationContext application, String timer) {
		try (application) {
			application.getBean(MeterRegistry.class).get(timer).timer();
		}
	}

}
