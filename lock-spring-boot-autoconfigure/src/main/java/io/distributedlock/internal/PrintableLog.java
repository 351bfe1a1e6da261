package io.distributedlock.internal;

import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * The library's only way to the log. Messages contain keys, which may come from users, so
 * each message is kept on one line, where it cannot forge another entry. Stack traces
 * keep their lines.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class PrintableLog {

	private static final Pattern NOT_PRINTABLE = Pattern
		.compile("[\\p{Cntrl}\\u0085\\u2028\\u2029\\u061c\\u200e\\u200f\\u202a-\\u202e\\u2066-\\u2069]");

	private final Log log;

	PrintableLog(Log log) {
		this.log = log;
	}

	public static PrintableLog of(Class<?> type) {
		return of(type.getName());
	}

	public static PrintableLog of(String name) {
		return new PrintableLog(LogFactory.getLog(name));
	}

	public static String printable(CharSequence text) {
		return NOT_PRINTABLE.matcher(text).replaceAll("?");
	}

	public boolean isWarnEnabled() {
		return this.log.isWarnEnabled();
	}

	public void trace(CharSequence message) {
		if (this.log.isTraceEnabled()) {
			this.log.trace(printable(message));
		}
	}

	public void trace(CharSequence message, @Nullable Throwable cause) {
		if (this.log.isTraceEnabled()) {
			this.log.trace(printable(message), cause);
		}
	}

	public void debug(CharSequence message) {
		if (this.log.isDebugEnabled()) {
			this.log.debug(printable(message));
		}
	}

	public void debug(CharSequence message, @Nullable Throwable cause) {
		if (this.log.isDebugEnabled()) {
			this.log.debug(printable(message), cause);
		}
	}

	public void info(String message) {
		this.log.info(printable(message));
	}

	public void warn(String message) {
		this.log.warn(printable(message));
	}

	public void warn(String message, @Nullable Throwable cause) {
		this.log.warn(printable(message), cause);
	}

	void warnWithStack(String message, @Nullable Thread thread) {
		this.log.warn(printable(message) + Stream.ofNullable(thread)
			.flatMap((shown) -> Stream.of(shown.getStackTrace()))
			.map((frame) -> "%n\tat %s".formatted(frame))
			.collect(Collectors.joining()));
	}

	public void error(String message, @Nullable Throwable cause) {
		this.log.error(printable(message), cause);
	}

}
