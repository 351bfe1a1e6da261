package io.distributedlock.actuate.endpoint;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * A key as another library would spell it, such as {@code lock:user:101} for
 * {@code user::101}: with other separators, in another case, or behind a prefix.
 */
final class MisspelledKey {

	private static final Pattern SEPARATOR = Pattern.compile("[^\\p{L}\\p{N}]+");

	/**
	 * Limits the guesses to 21, because each costs a request.
	 */
	private static final int MAX_SEPARATORS = 6;

	private final String key;

	private final String words;

	MisspelledKey(String key) {
		this.key = key;
		this.words = words(key);
	}

	/**
	 * Return the keys that result if one separator ends the name, and the start of the
	 * text or an earlier separator begins it.
	 */
	List<String> guesses() {
		List<String> guesses = new ArrayList<>();
		List<Integer> starts = new ArrayList<>(List.of(0));
		for (MatchResult separator : SEPARATOR.matcher(this.key).results().limit(MAX_SEPARATORS).toList()) {
			String rest = this.key.substring(separator.end());
			starts.forEach((start) -> guesses.add(this.key.substring(start, separator.start()) + "::" + rest));
			starts.add(separator.end());
		}
		return guesses;
	}

	/**
	 * Return whether this may be a spelling of the given key.
	 */
	boolean mayMean(String other) {
		String otherWords = words(other);
		return !otherWords.isBlank() && this.words.endsWith(otherWords);
	}

	private static String words(String key) {
		return SEPARATOR.matcher(" " + key.toLowerCase(Locale.ROOT) + " ").replaceAll(" ");
	}

}
