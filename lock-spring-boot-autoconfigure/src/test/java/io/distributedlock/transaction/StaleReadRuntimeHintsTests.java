package io.distributedlock.transaction;

import org.hibernate.collection.spi.PersistentSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;

import static org.assertj.core.api.Assertions.assertThat;

@Tag("internals")
class StaleReadRuntimeHintsTests {

	@Test
	void nativeImageCanSwapElements() {
		RuntimeHints hints = new RuntimeHints();
		new StaleReadRuntimeHints().registerHints(hints, getClass().getClassLoader());
		assertThat(hints.reflection().getTypeHint(PersistentSet.class).fields())
			.anyMatch((field) -> field.getName().equals("set"));
	}

}
