package io.distributedlock;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the log messages which the documentation explains exist in the source.
 */
class LogMessagesTests {

	private static final Path SOURCES = Path.of("src", "main", "java");

	private static final Path DOCUMENT = Path.of("..", "docs", "operations", "log.md");

	private static final Pattern CODE = Pattern.compile("`([^`]+)`");

	@Test
	void everyDocumentedMessageExists() throws IOException {
		String sources = sources();
		List<String> documented = documented();
		assertThat(documented).isNotEmpty().doesNotHaveDuplicates();
		assertThat(documented).filteredOn((message) -> !asLiteral(message).matcher(sources).find())
			.as("messages in log.md that are not in the source")
			.isEmpty();
	}

	/**
	 * Return a pattern for a string literal that begins with a documented message, in
	 * which an ellipsis stands for any text.
	 */
	private static Pattern asLiteral(String message) {
		return Pattern.compile(
				Stream.of(message.split("…")).map(Pattern::quote).collect(Collectors.joining("[^\"\\n]*", "\"", "")));
	}

	/**
	 * Return the messages in the first column of the tables.
	 */
	private static List<String> documented() throws IOException {
		return Files.readAllLines(DOCUMENT)
			.stream()
			.filter((line) -> line.startsWith("| `"))
			.flatMap((row) -> CODE.matcher(row.substring(0, row.indexOf(" | "))).results())
			.map((code) -> code.group(1))
			.toList();
	}

	/**
	 * Return all source code, with concatenated string literals joined.
	 */
	private static String sources() throws IOException {
		StringBuilder sources = new StringBuilder();
		try (Stream<Path> files = Files.walk(SOURCES)) {
			for (Path file : files.filter((each) -> each.toString().endsWith(".java")).toList()) {
				sources.append(Files.readString(file));
			}
		}
		return sources.toString().replaceAll("\"\\s*\\+\\s*\"", "");
	}

}
