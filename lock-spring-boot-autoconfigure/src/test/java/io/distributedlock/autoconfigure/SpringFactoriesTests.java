package io.distributedlock.autoconfigure;

import java.io.IOException;
import java.util.Properties;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;

import org.springframework.core.io.FileSystemResource;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.util.ClassUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@code spring.factories}. Spring Boot silently skips a failure analyzer that
 * does not exist.
 */
class SpringFactoriesTests {

	@Test
	void everyNamedClassExists() throws IOException {
		Properties factories = PropertiesLoaderUtils
			.loadProperties(new FileSystemResource("src/main/resources/META-INF/spring.factories"));
		assertThat(factories.values().stream().flatMap((names) -> Stream.of(names.toString().split(",")))).isNotEmpty()
			.allMatch((name) -> ClassUtils.isPresent(name, null));
	}

}
