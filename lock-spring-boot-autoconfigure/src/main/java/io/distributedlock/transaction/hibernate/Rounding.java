package io.distributedlock.transaction.hibernate;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.sql.Blob;
import java.sql.Clob;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.Calendar;
import java.util.Date;
import java.util.stream.IntStream;

import org.jspecify.annotations.Nullable;

/**
 * Recognizes what a column does to a value. An entity keeps the value that the
 * application wrote, so its row may differ from it without any other writer.
 */
final class Rounding {

	private static final int NANOS = 9;

	/**
	 * What MySQL and MariaDB return of a {@code float} column.
	 */
	private static final MathContext FLOAT_DIGITS = new MathContext(6, RoundingMode.HALF_EVEN);

	private Rounding() {
	}

	/**
	 * Return whether a database may store the first value as the second.
	 */
	static boolean explains(@Nullable Object written, @Nullable Object stored) {
		if (written == null || stored == null) {
			// Oracle has no empty text
			return stored == null && (written == null || "".equals(written));
		}
		if (written instanceof String text && stored instanceof String padded) {
			return text.stripTrailing().equals(padded.stripTrailing());
		}
		if (written instanceof BigDecimal exact && stored instanceof BigDecimal rounded) {
			return isRounded(exact, rounded, rounded.scale());
		}
		if (written instanceof Float exact && stored instanceof Float rounded && Float.isFinite(exact)) {
			return new BigDecimal(exact).round(FLOAT_DIGITS).floatValue() == rounded;
		}
		BigDecimal exact = seconds(written);
		BigDecimal rounded = seconds(stored);
		if (exact != null && rounded != null) {
			return IntStream.rangeClosed(0, NANOS).anyMatch((digits) -> isRounded(exact, rounded, digits));
		}
		// A locator says nothing about its content
		return written instanceof Blob || written instanceof Clob;
	}

	private static boolean isRounded(BigDecimal exact, BigDecimal rounded, int digits) {
		return exact.setScale(digits, RoundingMode.HALF_UP).compareTo(rounded) == 0
				|| exact.setScale(digits, RoundingMode.DOWN).compareTo(rounded) == 0;
	}

	@SuppressWarnings("JavaUtilDate")
	private static @Nullable BigDecimal seconds(Object time) {
		if (time instanceof Instant instant) {
			return BigDecimal.valueOf(instant.getEpochSecond()).add(BigDecimal.valueOf(instant.getNano(), NANOS));
		}
		if (time instanceof LocalDateTime local) {
			return seconds(local.toInstant(ZoneOffset.UTC));
		}
		if (time instanceof OffsetDateTime offset) {
			return seconds(offset.toInstant());
		}
		if (time instanceof ZonedDateTime zoned) {
			return seconds(zoned.toInstant());
		}
		if (time instanceof LocalTime local) {
			return BigDecimal.valueOf(local.toNanoOfDay(), NANOS);
		}
		if (time instanceof Timestamp timestamp) {
			return seconds(timestamp.toInstant());
		}
		if (time instanceof Date date) {
			return BigDecimal.valueOf(date.getTime(), 3);
		}
		return (time instanceof Calendar calendar) ? seconds(calendar.toInstant()) : null;
	}

}
