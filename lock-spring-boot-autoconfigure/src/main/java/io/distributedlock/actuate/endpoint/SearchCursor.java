package io.distributedlock.actuate.endpoint;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.jspecify.annotations.Nullable;

/**
 * Where the next page of a search begins. Locks and marks each have their own cursor of
 * the store. With a common one, a page that is full of marks would either hold back the
 * locks or skip the other marks.
 *
 * @param locks the store's cursor for the locks, or null if they have all been read
 * @param marks the same for the marks
 */
record SearchCursor(@Nullable String locks, @Nullable String marks) {

	/**
	 * Stands for a scan that has ended. No text in Base64 is this short.
	 */
	private static final String ENDED = "-";

	private static final Pattern FORMAT = Pattern.compile("([\\w-]+)\\.([\\w-]+)");

	static SearchCursor parse(String text) {
		Matcher matcher = FORMAT.matcher(text);
		if (!matcher.matches()) {
			throw invalid();
		}
		SearchCursor cursor = new SearchCursor(decode(matcher.group(1)), decode(matcher.group(2)));
		if (cursor.hasEnded()) {
			throw invalid();
		}
		return cursor;
	}

	/**
	 * Return the cursor for a response, or null if no page follows.
	 */
	@Nullable String format() {
		return hasEnded() ? null : encode(this.locks) + "." + encode(this.marks);
	}

	private boolean hasEnded() {
		return this.locks == null && this.marks == null;
	}

	private static String encode(@Nullable String cursor) {
		if (cursor == null) {
			return ENDED;
		}
		return Base64.getUrlEncoder().withoutPadding().encodeToString(cursor.getBytes(StandardCharsets.UTF_8));
	}

	private static @Nullable String decode(String text) {
		try {
			return ENDED.equals(text) ? null : new String(Base64.getUrlDecoder().decode(text), StandardCharsets.UTF_8);
		}
		catch (IllegalArgumentException ex) {
			throw invalid();
		}
	}

	private static RuntimeException invalid() {
		return LocksEndpoint.invalid("'cursor' must be the one from the previous page");
	}

}
