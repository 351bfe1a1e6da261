package io.distributedlock.boot3;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.boot.SpringBootVersion;
import org.springframework.core.io.ClassPathResource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the version of Spring Boot on the class path has every type and member that
 * the library uses, also on paths that no test takes. For the version of the build, the
 * compiler has done that.
 */
@EnabledIfSystemProperty(named = "spring-boot.version", matches = ".+")
@Tag("internals")
@Tag("linkage")
class LinkageTests {

	/**
	 * What Spring Boot 3 never reaches, or does without.
	 */
	private static final Pattern GUARDED = Pattern.compile("(LockHealthIndicator|DistributedLockRegistry)\\b.*"
			+ "|ResultReader -> org/springframework/core/Nullness.*"
			+ "|LockClientConfiguration -> \\S+ (replayFilter|DEFAULT_REPLAY_FILTER).*"
			+ "|FetchedCredentials\\$Provider -> \\S+ (supportsStreaming|credentials).*");

	/**
	 * What is reached only through an override that older versions never call.
	 */
	private static final Pattern OVERRIDES = Pattern.compile("MissingLockErrorHandler -> \\S+ clearThreadStateFor.*");

	private static final int CLASS = 7;

	private static final Set<Integer> MEMBERS = Set.of(9, 10, 11);

	private final Map<String, Set<String>> members = new HashMap<>();

	@Test
	void runsOnTheVersionThatWasAskedFor() {
		assertThat(SpringBootVersion.getVersion()).isEqualTo(System.getProperty("spring-boot.version"));
	}

	@Test
	void everyClassLinks() throws Exception {
		List<Path> files;
		try (Stream<Path> all = Files.walk(Path.of("target", "classes"))) {
			files = all.filter((file) -> file.toString().endsWith(".class")).toList();
		}
		List<String> missing = new ArrayList<>();
		for (Path file : files) {
			ClassReader reader = new ClassReader(Files.readAllBytes(file));
			String name = file.getFileName().toString().replace(".class", "");
			missingIn(reader).forEach((each) -> missing.add(name + " -> " + each));
		}
		assertThat(files).hasSizeGreaterThan(200);
		assertThat(missing).filteredOn((each) -> !(Boot3.IN_USE && GUARDED.matcher(each).matches()))
			.filteredOn(OVERRIDES.asMatchPredicate().negate())
			.isEmpty();
	}

	private List<String> missingIn(ClassReader reader) throws Exception {
		List<String> missing = new ArrayList<>();
		char[] buffer = new char[reader.getMaxStringLength()];
		for (int i = 1; i < reader.getItemCount(); i++) {
			int constant = reader.getItem(i);
			int kind = (constant != 0) ? reader.readByte(constant - 1) : 0;
			if (kind == CLASS) {
				check(reader.readUTF8(constant, buffer), "", missing);
			}
			else if (MEMBERS.contains(kind)) {
				int member = reader.getItem(reader.readUnsignedShort(constant + 2));
				check(reader.readClass(constant, buffer),
						reader.readUTF8(member, buffer) + reader.readUTF8(member + 2, buffer), missing);
			}
		}
		if (missing.isEmpty() && !Modifier.isAbstract(reader.getAccess())) {
			Class<?> type = Class.forName(reader.getClassName().replace('/', '.'), false, getClass().getClassLoader());
			Stream.of(type.getMethods())
				.filter((method) -> Modifier.isAbstract(method.getModifiers()))
				.forEach((method) -> missing.add(method.toString()));
		}
		return missing;
	}

	private void check(String type, String member, List<String> missing) throws IOException {
		if (!type.startsWith("[") && !type.startsWith("java/") && !membersOf(type).contains(member)) {
			missing.add(type + " " + member);
		}
	}

	/**
	 * Return the names and descriptors of the members of a type, and an empty text if the
	 * type exists. Reflection would need the optional dependencies of that type, too.
	 */
	private Set<String> membersOf(String type) throws IOException {
		Set<String> found = new HashSet<>();
		Set<String> known = this.members.putIfAbsent(type, found);
		ClassPathResource file = new ClassPathResource(type + ".class");
		if (known != null || !file.exists()) {
			return this.members.get(type);
		}
		found.add("");
		ClassReader reader = new ClassReader(file.getContentAsByteArray());
		for (String parent : Stream.concat(Stream.ofNullable(reader.getSuperName()), Stream.of(reader.getInterfaces()))
			.toList()) {
			membersOf(parent).stream().filter((member) -> !member.startsWith("<init>")).forEach(found::add);
		}
		reader.accept(new ClassVisitor(SpringAsmInfo.ASM_VERSION) {

			@Override
			public @Nullable FieldVisitor visitField(int access, String name, String descriptor, String signature,
					Object value) {
				found.add(name + descriptor);
				return null;
			}

			@Override
			public @Nullable MethodVisitor visitMethod(int access, String name, String descriptor, String signature,
					String[] exceptions) {
				found.add(name + descriptor);
				return null;
			}

		}, ClassReader.SKIP_CODE);
		return found;
	}

}
