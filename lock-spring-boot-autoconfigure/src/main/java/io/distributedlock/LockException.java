package io.distributedlock;

import io.distributedlock.internal.PrintableLog;
import org.jspecify.annotations.Nullable;

/**
 * Root of all exceptions of this library.
 * <p>
 * Messages contain keys, which may come from users. So question marks replace all
 * characters that begin a new line in a log or change the direction of its text.
 *
 * @since 0.1.0
 */
public abstract class LockException extends RuntimeException {

	LockException(String message, @Nullable Throwable cause) {
		super(printable(message), cause);
	}

	/**
	 * Make a text with user data safe to print on one line.
	 * @param text the text
	 * @return the text with question marks instead of control characters, line ends and
	 * direction marks
	 */
	public static String printable(String text) {
		return PrintableLog.printable(text);
	}

}
