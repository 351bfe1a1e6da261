package io.distributedlock.interceptor.key;

import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Tells from a finished key whether one of its values was blank. So a call need not keep
 * its values, and the expression, which may have side effects, is not evaluated again.
 */
final class BlankParts {

	/**
	 * An empty branch, as in {@code #coupon ?: ''}, shows that a part is optional.
	 */
	private static final Pattern EMPTY_BRANCH = Pattern.compile("[?:]\\s*''");

	/**
	 * A value without a separator may be a term of a sum or an optional prefix, so the
	 * key does not show whether it is missing.
	 */
	private static final Pattern UNSEPARATED_VALUE = Pattern.compile("\\?[\\p{Alnum}?]|\\d\\?");

	private BlankParts() {
	}

	/**
	 * Return a test for the whole keys that only a blank value can explain.
	 * @param fixedText the {@link FixedText} of the expression
	 */
	static Predicate<String> of(String expression, String fixedText) {
		return (EMPTY_BRANCH.matcher(expression).find() || UNSEPARATED_VALUE.matcher(fixedText).find()) ? (key) -> false
				: fits(fixedText, ".*?").and(fits(fixedText, "\\p{javaWhitespace}*+.+?").negate());
	}

	private static Predicate<String> fits(String fixedText, String value) {
		// The groups are atomic, so that a key with many separators causes no
		// backtracking
		String key = Stream.of(fixedText.split(Pattern.quote(FixedText.VALUE), -1))
			.map(Pattern::quote)
			.collect(Collectors.joining(")(?>" + value, "(?>", "\\z)"));
		return Pattern.compile("[^:]*::" + key, Pattern.DOTALL).asMatchPredicate();
	}

}
