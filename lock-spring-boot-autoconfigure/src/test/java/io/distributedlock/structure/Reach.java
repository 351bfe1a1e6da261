package io.distributedlock.structure;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import com.tngtech.archunit.core.domain.JavaClass;

/**
 * A row of the table in {@code docs/contributing/internals.md} that lists where the code
 * relies on the internals of other libraries.
 *
 * @param kind one of {@link #KINDS}, or one that the byte code does not show
 * @param places classes or packages, without the name of the root package
 * @param tests the simple names of test classes
 * @param consequence what happens if the other library changes
 */
record Reach(String kind, List<String> places, List<String> tests, String consequence) {

	private static final String ROOT = "io.distributedlock.";

	private static final Pattern CODE = Pattern.compile("`([\\w.]+)`");

	/**
	 * Kotlin's internal packages do not count, because its compiler generates their use.
	 */
	private static final Pattern INTERNAL_PACKAGE = Pattern.compile(
			"(?!io\\.distributedlock|java\\.|jakarta\\.|kotlin\\.)(.*\\.)?(internal|spi|impl|sun|spel\\.ast)(\\..*)?");

	/**
	 * The kinds of reaches, and how to recognize a class that has one.
	 */
	static final Map<String, Predicate<JavaClass>> KINDS = Map.of("stack frames",
			(type) -> uses(type, "java.lang.StackWalker")
					|| calls(type, "getStackTrace", "getAllStackTraces", "getThreadInfo", "dumpAllThreads"),
			"private members",
			(type) -> uses(type, "org.springframework.beans.DirectFieldAccessor") || calls(type, "setAccessible",
					"trySetAccessible", "makeAccessible", "privateLookupIn", "forDirectFieldAccess"),
			"internal types", Reach::usesInternalTypes, "bean definitions",
			(type) -> calls(type, "removeBeanDefinition"));

	static List<Reach> listed() throws IOException {
		return Files.readAllLines(Path.of("../docs/contributing/internals.md"))
			.stream()
			.dropWhile((line) -> !line.startsWith("|---"))
			.skip(1)
			.takeWhile((line) -> line.startsWith("|"))
			.map((line) -> line.split("\\|", -1))
			.map((cells) -> new Reach(cells[1].strip(), code(cells[2]), code(cells[4]), cells[5].strip()))
			.toList();
	}

	private static List<String> code(String cell) {
		return CODE.matcher(cell).results().map((match) -> match.group(1)).toList();
	}

	/**
	 * Return whether a class is, or is nested or lies in, a listed place.
	 */
	static boolean isAt(String place, JavaClass type) {
		return Stream.of(type.getName().split("\\$", -1)[0], type.getPackageName()).anyMatch((ROOT + place)::equals);
	}

	private static boolean usesInternalTypes(JavaClass type) {
		boolean extendsClient = type.getRawSuperclass()
			.filter((parent) -> parent.isAssignableTo("io.lettuce.core.AbstractRedisClient"))
			.isPresent();
		return extendsClient || type.getDirectDependenciesFromSelf()
			.stream()
			.anyMatch((used) -> INTERNAL_PACKAGE.matcher(used.getTargetClass().getPackageName()).matches());
	}

	private static boolean uses(JavaClass type, String name) {
		return type.getDirectDependenciesFromSelf()
			.stream()
			.anyMatch((used) -> used.getTargetClass().getName().equals(name));
	}

	private static boolean calls(JavaClass type, String... names) {
		Set<String> methods = Set.of(names);
		return type.getAccessesFromSelf().stream().anyMatch((access) -> methods.contains(access.getName()));
	}

}
