package io.distributedlock;

import java.io.Serializable;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Base64;
import java.util.regex.Pattern;

import org.jspecify.annotations.Nullable;

/**
 * The secret that holds a lock across requests. {@link LockLease#toLockToken(Duration)}
 * creates it. Whoever has it can
 * {@link LockOperations#execute(LockSpec, LockToken, LockedAction) run code under the
 * lock}, {@link LockOperations#extend extend} it or {@link LockOperations#release
 * release} it, on any instance.
 * <p>
 * It is random. Only {@link #text()} and the serialized form reveal it: the store has a
 * hash.
 * <p>
 * While the store is unavailable, each call with a lock token retries for its wait time.
 * <p>
 * These cases are rare:
 * <ul>
 * <li>If the lock token is made in a transaction, other threads can use it after the
 * commit of that transaction, even if an outer one is still open. A rollback to an
 * earlier savepoint releases the lock, too.
 * <li>A call waits for another one that is extending the lock token, so a regular
 * extension never makes an action fail.
 * <li>If an action releases or extends its lease, that does not affect the lock token.
 * <li>If the instance dies during an action, the lock token can be used again after the
 * {@code ttl} of the {@link LockSpec}.
 * <li>If an operator releases the lock by force, the lock token is invalid, and a running
 * action loses its lease.
 * <li>If Redis restarts from a snapshot, a lock token that has ended since is valid
 * again. A fenced use is refused, and ends it, if a later holder has passed the fence. So
 * is the first lock token of a fenced key after the clock of Redis was set back behind
 * that key's last holder.
 * <li>A {@code maxHold} limits the first time and each extension, but not their number.
 * <li>While a node of Redlock does not reply, a use can prolong the lock token by up to
 * the {@code ttl} of an earlier use.
 * <li>A node of Redlock that has restarted without its data, or has missed the
 * acquisition, does not know the lock token. If it then lacks a majority because another
 * node is down, using it throws a {@link LockStoreUnavailableException}.
 * <li>The lease of a {@code Mono} or {@code Flux} method cannot become a lock token,
 * because the methods for lock tokens block.
 * <li>In meters and events, each call of {@code execute} or {@code release} counts as one
 * hold.
 * </ul>
 *
 * @since 0.1.0
 */
public final class LockToken implements Serializable {

	/**
	 * The most characters in the label of a token.
	 */
	public static final int MAX_LABEL_LENGTH = 100;

	private static final long serialVersionUID = 1L;

	private static final Pattern TEXT = Pattern.compile("[\\w-]{43}");

	private static final SecureRandom RANDOM = new SecureRandom();

	private final String text;

	private LockToken(String text) {
		this.text = text;
	}

	/**
	 * Read a token that a client has sent back. Does not ask the store.
	 * @param text what {@link #text()} has returned
	 * @return the token
	 * @throws InvalidLockTokenException if the text is null, or does not have the form of
	 * a token
	 */
	public static LockToken parse(@Nullable String text) {
		if (text == null || !TEXT.matcher(text).matches()) {
			// The text may be most of a real token, so the message leaves it out
			throw new InvalidLockTokenException(
					"The lock token is missing or was altered. Pass the result of LockToken.text() unchanged.");
		}
		return new LockToken(text);
	}

	/**
	 * Create a token that holds no lock yet.
	 * @return the token
	 * @hidden
	 */
	@InternalApi
	public static LockToken random() {
		byte[] secret = new byte[32];
		RANDOM.nextBytes(secret);
		return new LockToken(encode(secret));
	}

	/**
	 * Return the token for a client. Keep it out of logs, as you would a password.
	 * @return 43 letters, digits, {@code -} and {@code _}
	 */
	public String text() {
		return this.text;
	}

	/**
	 * Return what the store may know of this token.
	 * @param key the key of a lock
	 * @return a hash of both, with the same form as a token
	 * @hidden
	 */
	@InternalApi
	public String hash(String key) {
		return encode(Hashes.sha256((this.text + key).getBytes(StandardCharsets.UTF_8)));
	}

	private static String encode(byte[] bytes) {
		return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
	}

	@Override
	public boolean equals(@Nullable Object other) {
		return other instanceof LockToken that && hash("").equals(that.hash(""));
	}

	@Override
	public int hashCode() {
		return hash("").hashCode();
	}

	/**
	 * Describe this token without revealing it.
	 * @return a text that {@link #parse} refuses
	 */
	@Override
	public String toString() {
		return "LockToken[hash=%s]".formatted(hash("").substring(0, 8));
	}

}
