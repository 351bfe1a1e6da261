package io.distributedlock.store;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.distributedlock.InternalApi;

/**
 * The owner IDs of a lock with former keys.
 * <p>
 * The owner ID on the current key, {@code instance#17=<former keys>}, names the former
 * keys in Base64. So any instance can free them by force, even if the holder is dead. The
 * owner ID on a former key adds {@code +<round>.<index>}, as a store may take one owner
 * ID for one lock. The mark of a shared lock stays at the end.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class FormerKeyOwnerIds {

	/**
	 * The limit for an owner ID that names former keys. A longer one would not fit into a
	 * {@link NoteText#field field of a note}.
	 */
	private static final int MAX_LENGTH = 280;

	private static final Pattern OWNER_ID = Pattern.compile("([^#]*#\\d+=([\\w,-]*))(\\+\\d+\\.\\d+)?(~\\d*)?");

	private FormerKeyOwnerIds() {
	}

	/**
	 * Return the owner ID for the current key. It leaves out the keys that do not fit.
	 */
	static String naming(String owner, List<String> formerKeys) {
		StringBuilder names = new StringBuilder("=");
		for (String key : formerKeys) {
			if (key.length() < MAX_LENGTH && !hasSurrogate(key)) {
				String name = Base64.getUrlEncoder()
					.withoutPadding()
					.encodeToString(key.getBytes(StandardCharsets.UTF_8));
				if (owner.length() + names.length() + name.length() < MAX_LENGTH) {
					names.append((names.length() > 1) ? "," : "").append(name);
				}
			}
		}
		return append(owner, names.toString());
	}

	/**
	 * Return whether a key has a surrogate. An owner ID does not name such a key, because
	 * half a character would come back from UTF-8 as another key.
	 */
	private static boolean hasSurrogate(String key) {
		return key.chars().anyMatch((each) -> Character.isSurrogate((char) each));
	}

	static String forFormerKey(String owner, int round, int index) {
		return append(owner, "+" + round + "." + index);
	}

	private static String append(String owner, String text) {
		int mark = owner.lastIndexOf('~');
		return (mark < 0) ? owner + text : owner.substring(0, mark) + text + owner.substring(mark);
	}

	/**
	 * Return the owner ID that the engine knows for the owner ID on any key.
	 * @param ownerId the owner ID on a current or former key
	 * @return the owner ID on the current key
	 */
	public static String ownerOf(String ownerId) {
		if (ownerId.indexOf('+') < 0) {
			return ownerId;
		}
		Matcher matcher = OWNER_ID.matcher(ownerId);
		return matcher.matches() ? matcher.group(1) + ((matcher.group(4) != null) ? matcher.group(4) : "") : ownerId;
	}

	/**
	 * Return whether an owner ID belongs to a lock with former keys.
	 */
	static boolean hasFormerKeys(String ownerId) {
		return OWNER_ID.matcher(ownerId).matches();
	}

	/**
	 * Return the former keys that an owner ID names. Another program may have written it.
	 */
	static List<String> namedBy(String ownerId) {
		Matcher matcher = OWNER_ID.matcher(ownerId);
		if (ownerId.length() > MAX_LENGTH || !matcher.matches() || matcher.group(3) != null) {
			return List.of();
		}
		return Arrays.stream(matcher.group(2).split(",", -1))
			.filter((name) -> !name.isEmpty() && name.length() % 4 != 1)
			.map((name) -> new String(Base64.getUrlDecoder().decode(name), StandardCharsets.UTF_8))
			.toList();
	}

}
