package io.distributedlock;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the pages and headings to which documents and messages refer exist.
 */
class DocumentLinksTests {

	private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

	private static final Pattern LINK = Pattern.compile("(?:]\\(|src=\"|srcset=\")([^)\"\\s:]+)[)\"]");

	private static final Pattern PAGE_IN_CODE = Pattern.compile("(docs/[\\w/-]+\\.md(?:#[\\w-]+)?)");

	private static final Pattern CODE_BLOCK = Pattern.compile("^ *```.*?^ *```", Pattern.MULTILINE | Pattern.DOTALL);

	private static final Pattern HEADING = Pattern.compile("^#+ (.+)$", Pattern.MULTILINE);

	private final Map<Path, Set<String>> anchors = new HashMap<>();

	private final List<String> broken = new ArrayList<>();

	@Test
	void everyRelativeLinkHasATarget() throws IOException {
		List<Path> pages = files(ROOT, 1, ".md");
		pages.addAll(files(ROOT.resolve(".github"), 1, ".md"));
		pages.addAll(files(ROOT.resolve("integration-tests"), 1, ".md"));
		pages.addAll(files(ROOT.resolve("docs"), 3, ".md"));
		int links = 0;
		for (Path page : pages) {
			links += check(page, LINK.matcher(prose(page)), page.resolveSibling("."));
		}
		assertThat(this.broken).isEmpty();
		assertThat(links).isPositive();
	}

	@Test
	void everyPageThatTheCodeNamesExists() throws IOException {
		int links = 0;
		for (Path source : files(Path.of("src", "main").toAbsolutePath(), Integer.MAX_VALUE, ".java")) {
			links += check(source, PAGE_IN_CODE.matcher(Files.readString(source)), ROOT);
		}
		assertThat(this.broken).isEmpty();
		assertThat(links).isPositive();
	}

	/**
	 * Record the links that have no target.
	 * @return the number of links
	 */
	private int check(Path file, Matcher link, Path base) throws IOException {
		int links = 0;
		while (link.find()) {
			String[] parts = link.group(1).split("#", 2);
			Path target = parts[0].isEmpty() ? file : base.resolve(parts[0]).normalize();
			if (!Files.exists(target) || (parts.length == 2 && !anchorsOf(target).contains(parts[1]))) {
				this.broken.add(ROOT.relativize(file) + " -> " + link.group(1));
			}
			links++;
		}
		return links;
	}

	/**
	 * Return the anchors that GitHub gives to the headings of a page.
	 */
	private Set<String> anchorsOf(Path page) throws IOException {
		Set<String> names = this.anchors.get(page);
		if (names == null) {
			names = new HashSet<>();
			Matcher heading = HEADING.matcher(prose(page));
			while (heading.find()) {
				String name = heading.group(1).toLowerCase(Locale.ROOT).replaceAll("[^\\w -]", "").replace(' ', '-');
				String unique = name;
				for (int repeat = 1; !names.add(unique); repeat++) {
					unique = name + "-" + repeat;
				}
			}
			this.anchors.put(page, names);
		}
		return names;
	}

	private static String prose(Path page) throws IOException {
		return CODE_BLOCK.matcher(Files.readString(page)).replaceAll("");
	}

	private static List<Path> files(Path directory, int depth, String ending) throws IOException {
		try (Stream<Path> files = Files.walk(directory, depth)) {
			return new ArrayList<>(files.filter((file) -> file.toString().endsWith(ending)).toList());
		}
	}

}
