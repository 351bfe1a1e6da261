package io.distributedlock.transaction.hibernate;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.context.FilteredClassLoader;

import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatNoException;

/**
 * Tests for {@link HibernateLinkage}.
 */
@Tag("full")
@Tag("internals")
class HibernateLinkageTests {

	@Test
	void acceptsTheVersionOnTheClassPath() {
		assertThatNoException().isThrownBy(() -> HibernateLinkage.check(getClass().getClassLoader()));
	}

	@Test
	void needsNoJtaInAnApplicationThatDoesNotUseHibernate() {
		assertThatNoException()
			.isThrownBy(() -> HibernateLinkage.check(new FilteredClassLoader("jakarta.transaction")));
	}

	@ParameterizedTest
	@ValueSource(strings = { "isDynamicUpdate", "unproxy", "UNFETCHED_PROPERTY", "PersistentIdentifierBag" })
	void namesWhatIsMissingAndTheSwitch(String used) {
		String missing = used.substring(0, used.length() - 1) + "_";
		// To Hibernate, a library that asks for another name is like a version without it
		ClassLoader renaming = new ClassLoader(getClass().getClassLoader()) {

			@Override
			public InputStream getResourceAsStream(String name) {
				try (InputStream file = super.getResourceAsStream(name)) {
					return new ByteArrayInputStream(
							new String(file.readAllBytes(), StandardCharsets.ISO_8859_1).replace(used, missing)
								.getBytes(StandardCharsets.ISO_8859_1));
				}
				catch (IOException ex) {
					throw new UncheckedIOException(ex);
				}
			}

		};
		assertThatIllegalStateException().isThrownBy(() -> HibernateLinkage.check(renaming))
			.withMessageContainingAll(missing, "'distributed-lock.transaction.reload-entities' to false");
	}

}
