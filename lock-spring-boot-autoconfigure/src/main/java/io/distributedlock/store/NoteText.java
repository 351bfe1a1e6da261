package io.distributedlock.store;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.StringJoiner;
import java.util.UUID;

import io.distributedlock.InternalApi;
import io.distributedlock.LockException;
import org.jspecify.annotations.Nullable;

/**
 * The text of a {@link Note}: lines of fields that are separated by tabs. Readers ignore
 * unknown lines and extra fields, so later versions can add both.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class NoteText {

	private static final int MAX_LENGTH = 300;

	private static final int KEPT_LENGTH = 200;

	private NoteText() {
	}

	/**
	 * Return a text as a field: short, printable, and different for different texts.
	 * @param text any text
	 * @return the text itself if it is short and printable
	 */
	public static String field(String text) {
		if (text.length() <= MAX_LENGTH && printable(text).equals(text)) {
			return text;
		}
		ByteBuffer bytes = ByteBuffer.allocate(2 * text.length());
		bytes.asCharBuffer().put(text);
		return printable(text.substring(0, Math.min(text.length(), KEPT_LENGTH))) + "..."
				+ UUID.nameUUIDFromBytes(bytes.array());
	}

	private static String printable(String text) {
		// Replace half characters with '?' first, because they would not survive the way
		// through the store
		return LockException.printable(new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8));
	}

	/**
	 * Join values to a line.
	 * @param values the values; null becomes an empty field
	 * @return the line, with its line break
	 */
	public static String line(@Nullable Object... values) {
		StringJoiner line = new StringJoiner("\t", "", "\n");
		for (Object value : values) {
			line.add((value != null) ? field(value.toString()) : "");
		}
		return line.toString();
	}

	/**
	 * Split a text.
	 * @param text the text of a note
	 * @return the fields of each line
	 */
	public static List<List<String>> lines(String text) {
		return text.lines().map((line) -> List.of(line.split("\t", -1))).toList();
	}

	/**
	 * Read a field that may stand for null.
	 * @param field the field
	 * @return the field, or null if it is empty
	 */
	public static @Nullable String optional(String field) {
		return field.isEmpty() ? null : field;
	}

}
