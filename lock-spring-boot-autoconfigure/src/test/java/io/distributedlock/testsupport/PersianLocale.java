package io.distributedlock.testsupport;

import java.util.Locale;

import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs a test in a default locale whose digits are not ASCII.
 */
public final class PersianLocale implements BeforeEachCallback, AfterEachCallback {

	private Locale before;

	@Override
	public void beforeEach(ExtensionContext context) {
		this.before = Locale.getDefault(Locale.Category.FORMAT);
		Locale.setDefault(Locale.Category.FORMAT, Locale.forLanguageTag("fa-IR"));
		assertThat("%d".formatted(64)).as("digits of this locale").isNotEqualTo("64");
	}

	@Override
	public void afterEach(ExtensionContext context) {
		Locale.setDefault(Locale.Category.FORMAT, this.before);
	}

}
