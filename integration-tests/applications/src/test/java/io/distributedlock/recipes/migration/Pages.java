package io.distributedlock.recipes.migration;

import io.distributedlock.recipes.RecipesDocument;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Ties a test to the words that it follows. If they change, the test must follow the new
 * ones.
 */
final class Pages {

	private Pages() {
	}

	static void migrationSays(String... words) {
		assertThat(RecipesDocument.DOCS.resolve("migration.md")).content().contains(words);
	}

	static void tablesSay(String... words) {
		assertThat(RecipesDocument.DOCS.resolve("reference/migration-tables.md")).content().contains(words);
	}

}
