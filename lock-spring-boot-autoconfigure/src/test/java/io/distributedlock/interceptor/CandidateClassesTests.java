package io.distributedlock.interceptor;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.util.ClassUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the shortcut for classes without locks. If it missed one, a method would run
 * unlocked. The classes of all tests have every known position of an annotation.
 */
@Tag("full")
@Tag("boot-neutral")
class CandidateClassesTests {

	@Test
	void shortcutMissesNoLockThatTheFullSearchFinds() throws IOException, URISyntaxException {
		List<Class<?>> locked = classesOfTests().stream()
			.flatMap(CandidateClassesTests::withJdkProxy)
			.filter(CandidateClassesTests::hasLocksByFullSearch)
			.toList();
		assertThat(locked).hasSizeGreaterThan(500).anyMatch(Proxy::isProxyClass);
		assertThat(locked).filteredOn((type) -> !LockedMethodRegistry.isCandidateClass(type)).isEmpty();
	}

	@Test
	void classWithoutLocksIsNoCandidate() {
		assertThat(LockedMethodRegistry.isCandidateClass(getClass())).isFalse();
	}

	private static boolean hasLocksByFullSearch(Class<?> type) {
		return TargetMethod.methodsOf(type)
			.stream()
			.anyMatch((method) -> !TargetMethod.of(method, type).annotations().isEmpty());
	}

	private static Stream<Class<?>> withJdkProxy(Class<?> type) {
		if (!type.isInterface() || type.isAnnotation() || type.isSealed()) {
			return Stream.of(type);
		}
		Object proxy = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] { type }, (_, _, _) -> null);
		return Stream.of(type, proxy.getClass());
	}

	private List<Class<?>> classesOfTests() throws IOException, URISyntaxException {
		Path root = Path.of(getClass().getProtectionDomain().getCodeSource().getLocation().toURI());
		try (Stream<Path> files = Files.walk(root)) {
			return files.map((file) -> root.relativize(file).toString())
				.filter((file) -> file.endsWith(".class"))
				.map((file) -> ClassUtils.convertResourcePathToClassName(file.replaceFirst("\\.class$", "")))
				.<Class<?>>map((name) -> ClassUtils.resolveClassName(name, getClass().getClassLoader()))
				.toList();
		}
	}

}
