package io.distributedlock;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * Hashes keys and secrets.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class Hashes {

	private Hashes() {
	}

	/**
	 * Return the SHA-256 of some bytes.
	 * @param bytes the bytes
	 * @return 32 bytes
	 */
	public static byte[] sha256(byte[] bytes) {
		try {
			return MessageDigest.getInstance("SHA-256").digest(bytes);
		}
		catch (NoSuchAlgorithmException ex) {
			throw new IllegalStateException("Every JVM must have SHA-256", ex);
		}
	}

}
