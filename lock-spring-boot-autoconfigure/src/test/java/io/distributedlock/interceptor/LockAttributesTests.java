package io.distributedlock.interceptor;

import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import java.util.stream.Stream;

import io.distributedlock.DistributedLock;
import io.distributedlock.LockSpec;
import io.distributedlock.interceptor.call.LockDefinition;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that each attribute of {@link DistributedLock} is in all places where it belongs.
 */
class LockAttributesTests {

	/**
	 * The attributes that the configuration cannot change.
	 */
	private static final Set<String> ONLY_IN_CODE = Set.of("name", "key", "fallback", "mode", "reentrant", "fenced");

	static Stream<String> attributes() {
		return Arrays.stream(DistributedLock.class.getDeclaredMethods()).map(Method::getName);
	}

	@ParameterizedTest
	@MethodSource("attributes")
	void attributeIsPartOfASpecificationOrAPolicy(String attribute) {
		assertThat(Stream.of(LockSpec.class, LockDefinition.class).flatMap((type) -> Arrays.stream(type.getMethods())))
			.extracting(Method::getName)
			.containsAnyOf(attribute, "is" + StringUtils.capitalize(attribute),
					"with" + StringUtils.capitalize(attribute));
	}

	@ParameterizedTest
	@MethodSource("attributes")
	void attributeCanBeSetByTheNameOfTheLock(String attribute) {
		assertThat(ClassUtils.hasMethod(LockOverride.class, attribute)).isEqualTo(!ONLY_IN_CODE.contains(attribute));
	}

	@ParameterizedTest
	@MethodSource("attributes")
	void attributeIsDocumented(String attribute) throws Exception {
		assertThat(Files.readString(Path.of("../docs/annotation.md"))).contains("| `" + attribute + "` |");
	}

}
