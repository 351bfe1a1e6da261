package io.distributedlock.transaction.hibernate;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.sql.Blob;
import java.sql.Clob;
import java.sql.ResultSetMetaData;
import java.sql.Timestamp;
import java.sql.Types;
import java.time.Duration;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetTime;
import java.time.ZoneOffset;
import java.time.temporal.ChronoField;
import java.time.temporal.TemporalAccessor;
import java.util.Calendar;
import java.util.Date;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.IntStream;

import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.SelectableMapping;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.json.JsonParser;
import org.springframework.boot.json.JsonParserFactory;
import org.springframework.util.ConcurrentReferenceHashMap;

/**
 * Recognizes what a column does to a value. An entity keeps the value that the
 * application wrote, so its row may differ from it without any other writer.
 * <p>
 * The values alone do not tell: 10.4 becomes 10 in an integer column, and also when
 * another writer subtracts 0.4. So if they could be the same, the database is asked for
 * the type of the column.
 */
final class StoredForm {

	private static final int MILLIS = 3;

	private static final int NANOS = 9;

	/**
	 * The six significant digits that MySQL and MariaDB return for a {@code float}
	 * column.
	 */
	private static final MathContext FLOAT_DIGITS = new MathContext(6, RoundingMode.HALF_EVEN);

	private static final Map<SelectableMapping, Column> COLUMNS = new ConcurrentReferenceHashMap<>(4,
			ConcurrentReferenceHashMap.ReferenceType.WEAK);

	private final SessionImplementor session;

	private final @Nullable String table;

	private final boolean inDoubt;

	/**
	 * Create a comparison.
	 * @param session has the connection
	 * @param table the table of all columns, or null if each mapping names its own
	 * @param inDoubt the result for values that cannot be compared
	 */
	StoredForm(SessionImplementor session, @Nullable String table, boolean inDoubt) {
		this.session = session;
		this.table = table;
		this.inDoubt = inDoubt;
	}

	/**
	 * Return whether the database stores the first of two different values as the second.
	 */
	boolean explains(Value mine, Value theirs) {
		Object written = mine.column();
		Object stored = theirs.column();
		if (written == null || stored == null) {
			return stored == null && (written == null || ("".equals(written)
					&& this.session.getJdbcServices().getDialect().isEmptyStringTreatedAsNull()));
		}
		if (mine.type().isAnyType() || written instanceof Blob || written instanceof Clob) {
			return this.inDoubt;
		}
		Supplier<Column> column = () -> (mine.mapping() instanceof SelectableMapping mapping && !mapping.isFormula())
				? column(mapping) : new Column(Types.OTHER, "", -1);
		if (written instanceof String text && stored instanceof String other) {
			return (text.stripTrailing().equals(other.stripTrailing()) && column.get().isPadded())
					|| (text.equalsIgnoreCase(other) && column.get().name().equals("uuid"))
					|| (isSameJson(text, other) && column.get().name().startsWith("json"));
		}
		if (written instanceof Object[] all && stored instanceof Object[] others) {
			return all.length == others.length && IntStream.range(0, all.length)
				.allMatch((i) -> Objects.deepEquals(all[i], others[i]) || isRoundedTime(all[i], others[i]));
		}
		BigDecimal exact = decimal(written);
		BigDecimal rounded = decimal(stored);
		if (exact == null || rounded == null) {
			return false;
		}
		if (written instanceof Number number) {
			int digits = Math.max(rounded.stripTrailingZeros().scale(), 0);
			float single = ((Number) stored).floatValue();
			return (isRounded(exact, rounded, digits) && isRounded(exact, rounded, column.get().scale()))
					|| ((number.floatValue() == single
							|| new BigDecimal(number.doubleValue()).round(FLOAT_DIGITS).floatValue() == single)
							&& column.get().isSinglePrecision())
					|| (number.doubleValue() == rounded.doubleValue()
							&& column.get().name().matches("double.*|float8"));
		}
		if (isRoundedFrom(MILLIS, exact, rounded)
				|| (isStartOfDay(written, stored) && column.get().type() == Types.DATE)) {
			return true;
		}
		// Accept a time that is rounded to whole seconds in doubt, because some drivers
		// drop the fraction whatever the column can hold
		return isRoundedFrom(0, exact, rounded)
				&& ((this.inDoubt && !(written instanceof Duration)) || column.get().roundsTime(exact, rounded));
	}

	private static boolean isRoundedTime(@Nullable Object written, @Nullable Object stored) {
		BigDecimal exact = (written instanceof Number) ? null : decimal(written);
		BigDecimal rounded = decimal(stored);
		return exact != null && rounded != null && isRoundedFrom(MILLIS, exact, rounded);
	}

	@SuppressWarnings("JavaUtilDate")
	private static boolean isStartOfDay(Object written, Object stored) {
		if (written instanceof Date time && stored instanceof Date day) {
			return isStartOfDay(new Timestamp(time.getTime()).toLocalDateTime(),
					new Timestamp(day.getTime()).toLocalDateTime());
		}
		return written instanceof LocalDateTime time && time.toLocalDate().atStartOfDay().equals(stored);
	}

	private static boolean isRoundedFrom(int fewestDigits, BigDecimal exact, BigDecimal rounded) {
		return IntStream.rangeClosed(fewestDigits, NANOS).anyMatch((digits) -> isRounded(exact, rounded, digits));
	}

	private static boolean isRounded(BigDecimal exact, BigDecimal rounded, int digits) {
		return digits >= 0 && (exact.setScale(digits, RoundingMode.HALF_UP).compareTo(rounded) == 0
				|| exact.setScale(digits, RoundingMode.DOWN).compareTo(rounded) == 0);
	}

	private static boolean isSameJson(String one, String other) {
		try {
			JsonParser parser = JsonParserFactory.getJsonParser();
			return one.strip().matches("(?s)[{\\[].*")
					&& parser.parseList("[" + one + "]").equals(parser.parseList("[" + other + "]"));
		}
		catch (IllegalArgumentException _) {
			return false;
		}
	}

	/**
	 * Return a number, or the seconds of a time, or null for any other value.
	 */
	@SuppressWarnings("JavaUtilDate")
	private static @Nullable BigDecimal decimal(@Nullable Object value) {
		return switch (value) {
			case Number number -> Double.isFinite(number.doubleValue()) ? new BigDecimal(number.toString()) : null;
			case TemporalAccessor time when time.isSupported(ChronoField.INSTANT_SECONDS) -> decimal(Duration
				.ofSeconds(time.getLong(ChronoField.INSTANT_SECONDS), time.getLong(ChronoField.NANO_OF_SECOND)));
			case Duration time -> BigDecimal.valueOf(time.getSeconds()).add(BigDecimal.valueOf(time.getNano(), NANOS));
			case LocalDateTime time -> decimal(time.toInstant(ZoneOffset.UTC));
			case LocalTime time -> decimal(time.atDate(LocalDate.EPOCH));
			case OffsetTime time -> decimal(time.withOffsetSameInstant(ZoneOffset.UTC).toLocalTime());
			case Timestamp time -> decimal(time.toInstant());
			case Date time -> BigDecimal.valueOf(time.getTime(), 3);
			case Calendar time -> decimal(time.toInstant());
			case null, default -> null;
		};
	}

	private Column column(SelectableMapping mapping) {
		Column column = COLUMNS.get(mapping);
		if (column == null) {
			column = StoredRows.execute(this.session,
					"select t.%s from %s t where 1=0".formatted(mapping.getSelectionExpression(),
							(this.table != null) ? this.table : mapping.getContainingTableExpression()),
					(statement) -> {
						ResultSetMetaData result = statement.executeQuery().getMetaData();
						String name = result.getColumnTypeName(1).toLowerCase(Locale.ROOT);
						// A scale of 0 does not prove that the column rounds to integers,
						// because a floating-point column reports it, too
						boolean fixed = result.getScale(1) > 0
								|| (result.getPrecision(1) > 0 && name.matches("numeric|number|decimal.*|.*int.*"));
						return new Column(result.getColumnType(1), name, fixed ? result.getScale(1) : -1);
					});
			COLUMNS.put(mapping, column);
		}
		return column;
	}

	/**
	 * The type of a column.
	 *
	 * @param type its code in JDBC
	 * @param name its name in the database, in lower case
	 * @param scale the decimal places to which it rounds, or a negative number
	 */
	private record Column(int type, String name, int scale) {

		boolean isPadded() {
			return this.type == Types.CHAR || this.type == Types.NCHAR;
		}

		boolean roundsTime(BigDecimal exact, BigDecimal rounded) {
			// A column of integers does not round: it holds a duration as nanoseconds
			return this.scale != 0 && isRounded(exact, rounded, Math.max(this.scale, 0));
		}

		boolean isSinglePrecision() {
			return this.type == Types.REAL || this.name.equals("real");
		}

	}

}
