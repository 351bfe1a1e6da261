package io.distributedlock.recipes;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The documents with recipes.
 */
public final class RecipesDocument {

	private RecipesDocument() {
	}

	public static String read() {
		try {
			return Files.readString(Path.of("../recipes.md")) + Files.readString(Path.of("../migration.md"))
					+ Files.readString(Path.of("../getting-started.md"));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}
