package io.distributedlock.internal;

import io.distributedlock.InternalApi;

/**
 * Recognizes a duration without a unit that its author has probably meant as seconds.
 * Other numbers stay valid, because Spring Boot reads them as milliseconds, too.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class DurationUnits {

	private DurationUnits() {
	}

	public static boolean lacksUnit(String text) {
		return text.matches("\\+?0*[1-9]\\d{0,17}");
	}

	/**
	 * Return whether a text is a usual number of seconds: one below 100, or whole
	 * minutes. A multiple of 500 is at least as usual for milliseconds.
	 * @param text the duration as it was written
	 * @return whether it needs a unit
	 */
	public static boolean looksLikeSeconds(String text) {
		if (!lacksUnit(text)) {
			return false;
		}
		long number = Long.parseLong(text);
		return number < 100 || (number % 60 == 0 && number % 500 != 0);
	}

	/**
	 * Return the remedy for a number without a unit.
	 * @param number the number
	 * @return a sentence
	 */
	public static String advice(String number) {
		return "Write %1$ss for seconds, or %1$sms for milliseconds.".formatted(number);
	}

}
