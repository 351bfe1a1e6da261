package io.distributedlock;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the table of log messages in the documentation contains all messages for
 * operators, and no others.
 */
class LogMessagesTests {

	private static final Path SOURCES = Path.of("src", "main", "java");

	private static final Path DOCUMENT = Path.of("..", "docs", "operations", "log.md");

	/**
	 * A logging call, up to the first text of its message. A logger and the topic of a
	 * warning may come before it.
	 */
	private static final Pattern MESSAGE = Pattern
		.compile("\\b(?:warn|warnWithTrace|warnOfHang|error|info|warnOnce|failed|log)\\(\\s*(?:[\\w.()]+,\\s*)*"
				+ "(?:\"[a-z][^\"]*\"(?:\\s*\\+\\s*[\\w.()]+)?,\\s*)?\\(*\"((?:[^\"\\\\]|\\\\.)*)\"");

	/**
	 * A logging call whose message is written elsewhere.
	 */
	private static final Pattern RELAY = Pattern.compile("(?:logger|warnings)\\s*(?:::(?:warn|error|info)"
			+ "|\\.(?:warn|warnWithTrace|warnOfHang|error|info)\\(\\s*+(?:logger,\\s*+)?+\\(*+[^\"])");

	/**
	 * A message that a class with such a call collects in order to log it later.
	 */
	private static final Pattern COLLECTED = Pattern.compile("warnings\\s*\\.add\\(+\\s*\"((?:[^\"\\\\]|\\\\.)*)\"");

	/**
	 * The classes with such calls, and the beginnings of their messages that the patterns
	 * do not find.
	 */
	private static final Map<String, List<String>> RELAYED = Map.ofEntries(Map.entry("EventThread", List.of()),
			Map.entry("LockedMethodRegistry", List.of("Invalid %s on %s")),
			Map.entry("ListenerNotifier", List.of(" has failed, which has no effect on locks")),
			Map.entry("LockStartLog", List.of()),
			Map.entry("ClosedFactoryGuard", List.of("Hibernate's factory is closed, so")),
			Map.entry("Node", List.of("%s may remove locks when its memory is full")),
			Map.entry("Warnings", List.of()));

	private static final Pattern ROW = Pattern.compile("\\| `([^`]*)` \\|.+\\|");

	@Test
	void everyMessageIsDocumented() throws IOException {
		List<String> documented = documented();
		Set<String> logged = logged();
		assertThat(logged).hasSizeGreaterThan(20);
		assertThat(logged).filteredOn((message) -> documented.stream().noneMatch((row) -> matches(row, message)))
			.isEmpty();
	}

	@Test
	void everyDocumentedMessageExists() throws IOException {
		Set<String> logged = logged();
		List<String> documented = documented();
		assertThat(documented).doesNotHaveDuplicates();
		assertThat(documented).filteredOn((row) -> logged.stream().noneMatch((message) -> matches(row, message)))
			.isEmpty();
	}

	@Test
	void everyMessageThatIsWrittenApartFromItsLoggingCallIsKnown() throws IOException {
		Map<String, String> sources = sources();
		assertThat(sources.keySet()).filteredOn((name) -> RELAY.matcher(sources.get(name)).find())
			.as("classes that must be listed in RELAYED")
			.isNotEmpty()
			.isSubsetOf(RELAYED.keySet());
		String all = String.join("\n", sources.values());
		assertThat(RELAYED.values().stream().flatMap(List::stream)).allMatch((text) -> all.contains('"' + text));
	}

	/**
	 * Return whether a row describes a message. Both begin with the same text, and an
	 * ellipsis in the row stands for any text.
	 */
	private static boolean matches(String row, String message) {
		String[] parts = row.split("…", -1);
		int position = 0;
		for (int i = 0; i < parts.length; i++) {
			int found = message.indexOf(parts[i], position);
			if (found < 0 || (i == 0 && found != 0)) {
				return false;
			}
			position = found + parts[i].length();
		}
		return true;
	}

	private static List<String> documented() throws IOException {
		String log = Files.readString(DOCUMENT);
		return log.lines().map(ROW::matcher).filter(Matcher::matches).map((row) -> row.group(1)).toList();
	}

	private static Set<String> logged() throws IOException {
		Set<String> messages = new TreeSet<>();
		RELAYED.values().forEach(messages::addAll);
		sources().forEach((name, source) -> {
			MESSAGE.matcher(source).results().forEach((message) -> messages.add(message.group(1)));
			if (RELAY.matcher(source).find()) {
				COLLECTED.matcher(source).results().forEach((message) -> messages.add(message.group(1)));
			}
		});
		messages.removeIf((message) -> message.matches("[a-z]*"));
		return messages;
	}

	private static Map<String, String> sources() throws IOException {
		try (Stream<Path> files = Files.walk(SOURCES)) {
			return files.filter((file) -> file.toString().endsWith(".java"))
				.collect(Collectors.toMap((file) -> file.getFileName().toString().replace(".java", ""),
						LogMessagesTests::read, String::concat));
		}
	}

	private static String read(Path file) {
		try {
			return Files.readString(file);
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}
