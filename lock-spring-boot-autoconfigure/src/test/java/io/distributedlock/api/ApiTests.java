package io.distributedlock.api;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.util.ClassUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Compares the API with {@code api.txt}. With {@code -Dapi.add=true}, additions are
 * written to that file.
 */
@Tag("boot-neutral")
class ApiTests {

	private static final Path LIST = Path.of("api.txt");

	private static final Path CLASSES = Path.of("target", "classes");

	private static List<Class<?>> types;

	@BeforeAll
	static void loadTypes() throws IOException {
		types = files(CLASSES, ".class").stream()
			.map((file) -> CLASSES.relativize(file).toString().replace(".class", "").replace('/', '.'))
			.<Class<?>>map((name) -> ClassUtils.resolveClassName(name, null))
			.toList();
	}

	@Test
	void everythingListedStillWorks() throws IOException {
		Set<String> listed = new TreeSet<>(Files.readAllLines(LIST));
		List<String> current = new ArrayList<>(apiTypes().flatMap(JavaApi::declared).toList());
		current.addAll(OperationsApi.properties(CLASSES));
		current.addAll(OperationsApi.meters());
		current.addAll(OperationsApi.endpoint());
		assertThat(breaks(listed, Stream.concat(current.stream(), apiTypes().flatMap(JavaApi::implied))))
			.as("Changes that break applications. If users gain, edit api.txt, and add an upgrade step to CHANGELOG.md")
			.isEmpty();
		if (Boolean.getBoolean("api.add")) {
			listed.removeIf((line) -> line.contains(JavaApi.REQUIRES));
			listed.addAll(current);
			Files.write(LIST, listed);
		}
	}

	static List<String> breaks(Collection<String> listed, Stream<String> facts) {
		Set<String> current = facts.collect(Collectors.toSet());
		Set<String> listedTypes = listed.stream().map((line) -> line.split(" ")[0]).collect(Collectors.toSet());
		Stream<String> gone = listed.stream()
			.filter((line) -> !line.contains(JavaApi.REQUIRES) && !current.contains(line));
		Stream<String> demanded = current.stream()
			.filter((line) -> line.contains(JavaApi.REQUIRES) && !listed.contains(line))
			.filter((line) -> listedTypes.contains(line.split(" ")[0]));
		return Stream.concat(gone.map("gone: "::concat), demanded.map("new: "::concat)).toList();
	}

	@Test
	void signaturesMentionNoInternalType() {
		Set<String> internal = types.stream()
			.filter((type) -> !JavaApi.isApi(type))
			.map(JavaApi::name)
			.collect(Collectors.toSet());
		assertThat(apiTypes().flatMap(JavaApi::declared))
			.filteredOn((line) -> Stream.of(line.split("[^\\w.$]+")).anyMatch(internal::contains))
			.isEmpty();
	}

	@Test
	void packagesWithoutJavadocHaveNoApi() {
		assertThat(apiTypes().filter((type) -> type.getPackageName().matches(".*\\.(internal|transaction)")))
			.as("public types that need @InternalApi")
			.isEmpty();
	}

	@Test
	void javadocHidesWhatIsInternal() throws IOException {
		for (Path file : files(Path.of("src", "main", "java"), ".java")) {
			String source = Files.readString(file);
			assertThat(count("\\* @hidden\\b", source)).as("@hidden for each @InternalApi in %s", file)
				.isEqualTo(count("(?m)^\\s*@InternalApi\\b", source));
		}
	}

	private static long count(String pattern, String text) {
		return Pattern.compile(pattern).matcher(text).results().count();
	}

	private static Stream<Class<?>> apiTypes() {
		return types.stream().filter(JavaApi::isApi);
	}

	private static List<Path> files(Path directory, String suffix) throws IOException {
		try (Stream<Path> files = Files.walk(directory)) {
			return files.filter((file) -> file.toString().endsWith(suffix)).toList();
		}
	}

}
