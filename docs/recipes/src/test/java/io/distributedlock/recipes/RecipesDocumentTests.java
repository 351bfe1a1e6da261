package io.distributedlock.recipes;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the code in the document is the code that is compiled and run here.
 */
class RecipesDocumentTests {

	private static final Pattern CODE = Pattern.compile("```java\n(.*?)```", Pattern.DOTALL);

	private static final Pattern SPACE = Pattern.compile("\\s+");

	@Test
	void codeIsCompiled() throws IOException {
		List<String> sources = sources();
		assertThat(CODE.matcher(RecipesDocument.read()).results().map((code) -> code.group(1))).hasSizeGreaterThan(3)
			.allSatisfy((code) -> assertThat(sources).anyMatch((source) -> source.contains(withoutSpace(code))));
	}

	private static List<String> sources() throws IOException {
		try (Stream<Path> files = Files.walk(RecipesDocument.DOCS.resolve("recipes/src/test/java"))) {
			return files.filter((file) -> file.toString().endsWith(".java")).map(RecipesDocumentTests::read).toList();
		}
	}

	private static String read(Path file) {
		try {
			return withoutSpace(Files.readString(file));
		}
		catch (IOException ex) {
			throw new IllegalStateException(ex);
		}
	}

	private static String withoutSpace(String code) {
		return SPACE.matcher(code).replaceAll("");
	}

}
