package io.distributedlock.redis.internal;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.distributedlock.Hashes;
import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;

import org.springframework.util.Assert;

/**
 * The Redis keys of a lock: {@code <prefix>{<key>}} and, with it in one Cluster slot, the
 * same followed by {@code :fence}, {@code :queue} and so on.
 * <p>
 * The Redis key contains the key as the user wrote it, with two exceptions. Characters
 * that would break the hash tag or a line of {@code redis-cli} are percent-encoded
 * ({@code %7B} for an opening brace). A key of more than {@value #MAX_LENGTH} bytes is
 * cut and ends in {@code %sha256:} and its hash. Different keys never share a Redis key.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class RedisKeys {

	private static final int MAX_LENGTH = 512;

	private static final int KEPT_LENGTH = 128;

	private static final HexFormat HEX = HexFormat.of().withUpperCase();

	private static final byte[] COUNTER = bytes(":fence");

	private static final byte[] QUEUE = bytes(":queue");

	private static final byte[] HOLDERS = bytes(":holders");

	private static final byte[] JOB = bytes(":job");

	private static final byte[] NOTES = bytes(":notes");

	private static final String HASH = "%sha256:";

	private static final Pattern SHORTENED = Pattern.compile(".*" + HASH + "[0-9a-f]{64}");

	/**
	 * Matches an escaped half of a character, or a run of escaped bytes of UTF-8.
	 */
	private static final Pattern ESCAPE = Pattern.compile("%u[0-9A-F]{4}|(?:%[0-9A-F]{2})++");

	private final String prefix;

	/**
	 * Create keys.
	 * @param prefix the prefix of all of them
	 */
	public RedisKeys(String prefix) {
		Assert.isTrue(isValidPrefix(prefix),
				"'prefix' must not be empty and must not contain '{', '}', white space or control characters");
		this.prefix = prefix + "{";
	}

	/**
	 * Return whether a text can be the prefix of all keys: a brace in it would move the
	 * hash tag.
	 * @param prefix the text
	 * @return whether it can be used
	 */
	public static boolean isValidPrefix(String prefix) {
		return !prefix.isEmpty() && prefix.chars().noneMatch(RedisKeys::isUnsafe);
	}

	/**
	 * Return the key of a lock.
	 * @param key the key as the user wrote it
	 * @return the Redis key
	 */
	public byte[] lock(String key) {
		return bytes(this.prefix + encode(key) + "}");
	}

	/**
	 * Return a pattern that the keys of all locks match, and no other keys with the same
	 * prefix.
	 * @return the pattern, as {@code SCAN} understands it
	 */
	public String pattern() {
		return this.prefix.replaceAll("[\\\\*?\\[\\]]", "\\\\$0") + "*}";
	}

	/**
	 * Return the key of a lock as the user wrote it, or as it stands in Redis if it was
	 * too long.
	 * @param lock the Redis key of the lock
	 * @return the key, or null if no lock has this Redis key: another program may use the
	 * same prefix
	 */
	public @Nullable String key(byte[] lock) {
		String text = new String(lock, StandardCharsets.UTF_8);
		if (!text.startsWith(this.prefix) || text.indexOf('}') != text.length() - 1) {
			return null;
		}
		String encoded = text.substring(this.prefix.length(), text.length() - 1);
		if (SHORTENED.matcher(encoded).matches()) {
			return encoded;
		}
		// Encoding the key again rejects the keys of other programs, such as those with a
		// malformed escape
		String key = ESCAPE.matcher(encoded).replaceAll((escape) -> Matcher.quoteReplacement(decode(escape.group())));
		return (!key.isEmpty() && Arrays.equals(lock(key), lock)) ? key : null;
	}

	/**
	 * Return the counter key of a lock.
	 * @param key the key as the user wrote it
	 * @return the Redis key
	 */
	public byte[] counter(String key) {
		return append(lock(key), COUNTER);
	}

	/**
	 * Return the keys of a lock, its counter key and its queue, in this order.
	 * @param key the key as the user wrote it
	 * @return the Redis keys
	 */
	public byte[][] all(String key) {
		byte[] lock = lock(key);
		return new byte[][] { lock, append(lock, COUNTER), append(lock, QUEUE) };
	}

	/**
	 * Return the keys of a lock that may have several holders: {@link #all(String)} and
	 * that of the other holders.
	 * @param key the key as the user wrote it
	 * @return the Redis keys
	 */
	public byte[][] shared(String key) {
		return shared(lock(key));
	}

	/**
	 * Return the keys of a lock that may have several holders: {@link #all(String)} and
	 * that of the other holders.
	 * @param lock the Redis key of the lock
	 * @return the Redis keys
	 */
	public byte[][] shared(byte[] lock) {
		return new byte[][] { lock, append(lock, COUNTER), append(lock, QUEUE), append(lock, HOLDERS) };
	}

	/**
	 * Return the keys of the lock and the record of a scheduled job, in this order.
	 * @param key the key as the user wrote it
	 * @return the Redis keys
	 */
	public byte[][] job(String key) {
		byte[] lock = lock(key);
		return new byte[][] { lock, append(lock, JOB) };
	}

	/**
	 * Return the keys of the notes about locks.
	 * @param keys the keys as the user wrote them
	 * @return the Redis keys
	 */
	public byte[][] notes(Collection<String> keys) {
		return keys.stream().map((key) -> append(lock(key), NOTES)).toArray(byte[][]::new);
	}

	private static byte[] append(byte[] start, byte[] end) {
		byte[] all = Arrays.copyOf(start, start.length + end.length);
		System.arraycopy(end, 0, all, start.length, end.length);
		return all;
	}

	private static byte[] bytes(String text) {
		return text.getBytes(StandardCharsets.UTF_8);
	}

	private static String encode(String key) {
		String encoded = isSafe(key) ? key : percentEncode(key);
		if (encoded.length() <= MAX_LENGTH / 4) {
			return encoded;
		}
		byte[] utf8 = encoded.getBytes(StandardCharsets.UTF_8);
		if (utf8.length <= MAX_LENGTH) {
			return encoded;
		}
		int end = KEPT_LENGTH - (Character.isHighSurrogate(encoded.charAt(KEPT_LENGTH - 1)) ? 1 : 0);
		return encoded.substring(0, end) + HASH + HexFormat.of().formatHex(Hashes.sha256(utf8));
	}

	private static boolean isSafe(String key) {
		for (int i = 0; i < key.length(); i++) {
			char c = key.charAt(i);
			if (c == '%' || isUnsafe(c) || Character.isSurrogate(c)) {
				return false;
			}
		}
		return true;
	}

	private static boolean isUnsafe(int c) {
		if (c >= '!' && c <= '~') {
			return c == '{' || c == '}';
		}
		return Character.isWhitespace(c) || Character.isSpaceChar(c) || Character.isISOControl(c);
	}

	private static String percentEncode(String key) {
		StringBuilder encoded = new StringBuilder(key.length() + 16);
		key.codePoints().forEach((c) -> {
			if (c == '%' || isUnsafe(c)) {
				for (byte b : Character.toString(c).getBytes(StandardCharsets.UTF_8)) {
					encoded.append('%').append(HEX.toHexDigits(b));
				}
			}
			else if (c >= Character.MIN_SURROGATE && c <= Character.MAX_SURROGATE) {
				// Encode half a character by its code. It has no UTF-8 form, so all such
				// halves would become '?'.
				encoded.append("%u").append(HEX.toHexDigits((char) c));
			}
			else {
				encoded.appendCodePoint(c);
			}
		});
		return encoded.toString();
	}

	private static String decode(String escape) {
		return escape.startsWith("%u") ? Character.toString(HexFormat.fromHexDigits(escape.substring(2)))
				: URLDecoder.decode(escape, StandardCharsets.UTF_8);
	}

}
