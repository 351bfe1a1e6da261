package io.distributedlock.overload;

import org.jspecify.annotations.Nullable;

import org.springframework.boot.autoconfigure.AutoConfigurationImportFilter;
import org.springframework.boot.autoconfigure.AutoConfigurationMetadata;
import org.springframework.context.EnvironmentAware;
import org.springframework.core.env.Environment;

/**
 * Hides Jetty from all tests that do not ask for it. Spring Boot 4 would prefer it to
 * Tomcat, because it comes first in the alphabet.
 */
public class JettyOnRequest implements AutoConfigurationImportFilter, EnvironmentAware {

	static final String PROPERTY = "test.jetty";

	private boolean requested;

	@Override
	public void setEnvironment(Environment environment) {
		this.requested = environment.getProperty(PROPERTY, Boolean.class, false);
	}

	@Override
	public boolean[] match(@Nullable String[] configurations, AutoConfigurationMetadata metadata) {
		boolean[] matches = new boolean[configurations.length];
		for (int i = 0; i < matches.length; i++) {
			String name = configurations[i];
			matches[i] = this.requested || name == null || !name.contains(".jetty.");
		}
		return matches;
	}

}
