package io.distributedlock.transaction;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

import org.junit.jupiter.api.Test;

import org.springframework.beans.BeanUtils;
import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for {@link LazyFenceRegistry}.
 */
class LazyFenceRegistryTests {

	@Test
	void refusalWithoutSpringJdbcLeadsToTheRecipeForTests() throws Exception {
		try (URLClassLoader loader = withoutSpringJdbc()) {
			Constructor<?> constructor = loader.loadClass(LazyFenceRegistry.class.getName())
				.getDeclaredConstructors()[0];
			Object registry = BeanUtils.instantiateClass(constructor, new Object[constructor.getParameterCount()]);
			assertThatIllegalStateException()
				.isThrownBy(() -> ReflectionTestUtils.invokeMethod(registry, "forLock", "account::1", false))
				.withMessage("Lock 'account::1' is fenced, but spring-jdbc is not on the class path. "
						+ "In a test with mocks, follow docs/recipes/fenced-tests.md. "
						+ "Remove 'fenced' only if production uses neither JDBC nor JPA.");
		}
	}

	private static URLClassLoader withoutSpringJdbc() throws IOException {
		List<URL> urls = new ArrayList<>();
		for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
			if (!entry.contains("spring-jdbc")) {
				urls.add(Path.of(entry).toUri().toURL());
			}
		}
		return new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
	}

}
