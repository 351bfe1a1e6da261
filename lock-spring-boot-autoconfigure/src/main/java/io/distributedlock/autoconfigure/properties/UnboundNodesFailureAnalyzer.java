package io.distributedlock.autoconfigure.properties;

import java.util.List;

import io.distributedlock.LockException;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/**
 * Explains Redlock nodes that cannot be bound. It precedes Spring Boot's analyzers, which
 * would log the values, and so the passwords.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
final class UnboundNodesFailureAnalyzer extends AbstractFailureAnalyzer<UnboundConfigurationPropertiesException> {

	private static final ConfigurationPropertyName NODES = ConfigurationPropertyName.of(OnRedlockNodesCondition.NODES);

	private static final String ACTION = "List the nodes in '" + NODES + "', without a gap in their "
			+ "indexes. Each is a URI, or has 'uri' and any of 'username', 'password', 'ssl-bundle', 'node-timeout' "
			+ "and 'connect-timeout'.";

	@Override
	protected @Nullable FailureAnalysis analyze(Throwable rootFailure, UnboundConfigurationPropertiesException cause) {
		List<String> names = cause.getUnboundProperties()
			.stream()
			.map(ConfigurationProperty::getName)
			.filter(NODES::isAncestorOf)
			.map((name) -> "'%s'".formatted(LockException.printable(name.toString())))
			.toList();
		if (names.isEmpty()) {
			return null;
		}
		return new FailureAnalysis("The Redlock nodes cannot be read from %s.".formatted(String.join(", ", names)),
				ACTION, cause);
	}

}
