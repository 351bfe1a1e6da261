package io.distributedlock.transaction.fence;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;

/**
 * Keeps the schemas in a native image.
 */
class FenceRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		for (Database database : Database.values()) {
			hints.resources().registerPattern(database.schema());
		}
	}

}
