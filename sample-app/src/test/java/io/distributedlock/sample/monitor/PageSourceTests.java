package io.distributedlock.sample.monitor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the page quotes the annotations of the sample.
 */
class PageSourceTests {

	private static final Pattern QUOTE = Pattern.compile("<code>(@.*?)</code></pre>", Pattern.DOTALL);

	@Test
	void everyCardQuotesCodeThatExists() throws IOException {
		StringBuilder sources = new StringBuilder();
		try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
			for (Path file : files.filter(Files::isRegularFile).toList()) {
				sources.append(Files.readString(file).replace("\t", ""));
			}
		}
		String page = Files.readString(Path.of("src/main/resources/static/index.html"));
		List<String> cards = Stream.of(page.split("<section class=\"card\"")).skip(1).toList();
		assertThat(cards).isNotEmpty()
			.allSatisfy((card) -> assertThat(QUOTE.matcher(card).results().map((quote) -> quote.group(1))).isNotEmpty()
				.allMatch((quote) -> sources.indexOf(quote) >= 0));
	}

	@Test
	void quotesNeedNoPropertyOrConstantOfTheSample() throws IOException {
		String page = Files.readString(Path.of("src/main/resources/static/index.html"));
		assertThat(QUOTE.matcher(page).results().map((quote) -> quote.group(1))).isNotEmpty()
			.allSatisfy((quote) -> assertThat(quote).doesNotContain("${").doesNotContainPattern("= [A-Z_]+\\b"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "sale", "transfers", "failover" })
	void pageExplainsTheLockAroundADemonstration(String name) throws IOException {
		assertThat(Path.of("src/main/resources/static/index.html")).content()
			.containsIgnoringWhitespaces("The lock <code>%s</code> only keeps".formatted(name));
	}

	@Test
	void saleSaysThatTheRedlockProfileOverridesTheQuotedPermits() throws IOException {
		assertThat(Path.of("src/main/resources/application-redlock.yml")).content().contains("permits: 1");
		assertThat(Path.of("src/main/resources/static/index.html")).content()
			.containsIgnoringWhitespaces("Redlock has no semaphores, so the profile <code>redlock</code> has only one");
	}

}
