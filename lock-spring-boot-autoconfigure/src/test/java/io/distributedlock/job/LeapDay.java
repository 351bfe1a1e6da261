package io.distributedlock.job;

import java.time.Instant;
import java.time.Year;
import java.time.ZoneOffset;
import java.util.stream.Stream;

/**
 * A schedule that does not fire during a test.
 */
final class LeapDay {

	static final String CRON = "0 0 0 29 2 *";

	private LeapDay() {
	}

	static Instant last() {
		return Stream.iterate(Year.now(ZoneOffset.UTC), (year) -> year.minusYears(1))
			.filter(Year::isLeap)
			.map((year) -> year.atMonth(2).atDay(29).atStartOfDay().toInstant(ZoneOffset.UTC))
			.filter(Instant.now()::isAfter)
			.findFirst()
			.orElseThrow();
	}

}
